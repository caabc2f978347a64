-- The tables and procedures of scripts/bench. The delimiter is //.
CREATE USER bench@'127.0.0.1' IDENTIFIED BY '' //
GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO bench@'127.0.0.1' //
GRANT SELECT, INSERT ON bench.* TO bench@'127.0.0.1' //
CREATE DATABASE bench //
USE bench //
CREATE TABLE large (id INT AUTO_INCREMENT PRIMARY KEY, body VARBINARY(8000)) //
CREATE TABLE small (id INT AUTO_INCREMENT PRIMARY KEY, body VARBINARY(100)) //
CREATE TABLE delay (id INT PRIMARY KEY) //
CREATE TABLE stop (id INT PRIMARY KEY) //
CREATE TABLE digits (digit INT PRIMARY KEY) //
INSERT INTO digits VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9) //
-- Each row is a separate event, because two rows would exceed binlog_row_event_max_size.
CREATE PROCEDURE write_large(transactions INT)
BEGIN
    WHILE transactions > 0 DO
        INSERT INTO large (body) SELECT REPEAT(SHA2(RAND(), 256), 125) FROM digits;
        SET transactions = transactions - 1;
    END WHILE;
END //
-- As write_large, with 10 ms between two transactions, until bench.stop has a row. A replica can keep up with this load.
CREATE PROCEDURE write_steadily()
BEGIN
    WHILE NOT EXISTS (SELECT * FROM stop) DO
        INSERT INTO large (body) SELECT REPEAT(SHA2(RAND(), 256), 125) FROM digits;
        DO SLEEP(0.01);
    END WHILE;
END //
-- Transactions of one row, one after another.
CREATE PROCEDURE write_single(transactions INT)
BEGIN
    WHILE transactions > 0 DO
        INSERT INTO small (body) VALUES (SHA2(transactions, 384));
        SET transactions = transactions - 1;
    END WHILE;
END //
-- As write_single, until bench.stop has a row.
CREATE PROCEDURE write_busily()
BEGIN
    WHILE NOT EXISTS (SELECT * FROM stop) DO CALL write_single(20); END WHILE;
END //
-- Transactions of 50 statements. Each statement writes one row, as a TABLE_MAP and a WRITE_ROWS event.
CREATE PROCEDURE write_small(transactions INT)
BEGIN
    DECLARE statements INT;
    WHILE transactions > 0 DO
        START TRANSACTION;
        SET statements = 50;
        WHILE statements > 0 DO
            INSERT INTO small (body) VALUES (SHA2(statements, 384));
            SET statements = statements - 1;
        END WHILE;
        COMMIT;
        SET transactions = transactions - 1;
    END WHILE;
END //
-- Transactions of ten rows. A quarter of each row is random, so that they compress about as well as real ones do.
CREATE PROCEDURE write_mixed(transactions INT)
BEGIN
    WHILE transactions > 0 DO
        INSERT INTO large (body) SELECT CONCAT(RANDOM_BYTES(200), REPEAT(SHA2(RAND(), 256), 10)) FROM digits;
        SET transactions = transactions - 1;
    END WHILE;
END //
