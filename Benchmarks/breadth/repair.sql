-- The tables and procedures of repair.sh. The delimiter is //.
CREATE DATABASE store //
USE store //
-- The client sells while is_open.
CREATE TABLE till (id INT PRIMARY KEY, is_open BOOL, sold INT) //
INSERT INTO till VALUES (1, FALSE, 0) //
CREATE TABLE price_log (id BIGINT PRIMARY KEY AUTO_INCREMENT, item INT, price DECIMAL(10, 2)) //

CREATE PROCEDURE stock_up(row_count INT)
BEGIN
    DROP TABLE IF EXISTS items;
    CREATE TABLE items (
        id INT PRIMARY KEY, name VARCHAR(80), price DECIMAL(10, 2), stock INT, weight DOUBLE, details JSON, note VARCHAR(200), changed TIMESTAMP NULL);
    SET SESSION sql_log_bin = 0;
    INSERT INTO items WITH RECURSIVE n AS (SELECT 1 x UNION ALL SELECT x + 1 FROM n WHERE x < row_count)
        SELECT x, CONCAT('Tea pot, size ', x), x * 1.37, 1000, x / 7, JSON_OBJECT('litres', x % 9), REPEAT('n', 20 + x % 60), '2026-01-01' FROM n;
    UPDATE till SET sold = 0;
    SET SESSION sql_log_bin = 1;
END //

-- A sale does not change the result, but a sale that a repair has overwritten does.
CREATE PROCEDURE sum_items()
    SELECT COUNT(*), SUM(CRC32(CONCAT_WS(',', id, name, price, weight, details, note))), SUM(stock) + (SELECT sold FROM till) FROM items //

CREATE PROCEDURE zero_each_price(x INT) WHILE x > 0 DO UPDATE items SET price = 0 WHERE id = x; SET x = x - 1; END WHILE //

-- Up to 50 sales a second, which cost the server little beside a repair.
CREATE PROCEDURE sell(row_count INT)
BEGIN
    DECLARE goes_on BOOL DEFAULT TRUE;
    WHILE goes_on DO
        SET @item = 1 + FLOOR(RAND() * row_count);
        START TRANSACTION;
        UPDATE items SET stock = stock - 1 WHERE id = @item;
        UPDATE till SET sold = sold + 1;
        COMMIT;
        DO SLEEP(0.02);
        SELECT is_open INTO goes_on FROM till;
    END WHILE;
END //
