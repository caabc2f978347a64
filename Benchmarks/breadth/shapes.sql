-- The tables and procedures of shapes.sh and cluster.sh. The delimiter is //.
CREATE DATABASE shop //
USE shop //
CREATE TABLE customers (id INT PRIMARY KEY, email VARCHAR(80) NOT NULL UNIQUE, name VARCHAR(60), token BINARY(16), spent DECIMAL(12, 2), seen DATETIME) //
CREATE TABLE orders (
    id BIGINT PRIMARY KEY AUTO_INCREMENT, customer INT, state ENUM('new', 'paid', 'sent'), total DECIMAL(10, 2), address JSON, created TIMESTAMP(6)) //
CREATE TABLE order_lines (order_id BIGINT, line TINYINT, item INT, amount SMALLINT, price DECIMAL(10, 2), PRIMARY KEY (order_id, line)) //
CREATE TABLE stock (item INT PRIMARY KEY, title VARCHAR(100), amount INT, weight DOUBLE, changed TIMESTAMP NULL ON UPDATE CURRENT_TIMESTAMP) //
CREATE TABLE carts (session CHAR(36) CHARACTER SET ascii PRIMARY KEY, customer INT, content TEXT) //
CREATE TABLE letters (id INT PRIMARY KEY AUTO_INCREMENT, body BLOB) //
CREATE TABLE visits (at DATETIME(3), address VARBINARY(16), path VARCHAR(200), status SMALLINT, seconds FLOAT) //
CREATE TABLE migrations (tenant INT, applied DATETIME(6), PRIMARY KEY (tenant, applied)) //

CREATE PROCEDURE run(text TEXT) BEGIN SET @text = text; PREPARE statement FROM @text; EXECUTE statement; END //

CREATE PROCEDURE open_shop(customer_count INT)
BEGIN
    INSERT INTO customers WITH RECURSIVE n AS (SELECT 1 x UNION ALL SELECT x + 1 FROM n WHERE x < customer_count)
        SELECT x, CONCAT('customer', x, '@example.com'), CONCAT('Renée Number ', x), UUID_TO_BIN(UUID()), 0, NOW() FROM n;
    INSERT INTO stock SELECT id, CONCAT('Tea pot, size ', id), 1000, id / 7, NULL FROM customers;
END //

-- Each customer buys once. Each change is a transaction, and is in another table than the one before it.
CREATE PROCEDURE sell(x INT)
    WHILE x > 0 DO
        INSERT INTO carts VALUES (@session := UUID(), x, REPEAT('item=12&amount=1;', 1 + x % 5));
        INSERT INTO orders VALUES (NULL, x, 1 + x % 3, x * 1.37, JSON_OBJECT('street', CONCAT(x, ' Mill Lane'), 'floor', x % 9), NOW(6));
        INSERT INTO order_lines VALUES (LAST_INSERT_ID(), 1, x, 1 + x % 4, x * 1.37);
        UPDATE stock SET amount = amount - 1 WHERE item = x;
        UPDATE customers SET spent = spent + x * 1.37, seen = NOW() WHERE id = x;
        DELETE FROM carts WHERE session = @session;
        SET x = x - 1;
    END WHILE //

-- Each transaction has 80 KB, which can be compressed only to about a half.
CREATE PROCEDURE write_letters(transactions INT)
    WHILE transactions > 0 DO
        INSERT INTO letters (body) SELECT CONCAT(HEX(RANDOM_BYTES(1000)), HEX(RANDOM_BYTES(1000))) FROM customers LIMIT 20;
        SET transactions = transactions - 1;
    END WHILE //

-- Adds those of the first x tenants that are missing. Each has a database with the five tables of the shop.
CREATE PROCEDURE add_tenants(x INT)
    WHILE x > 0 AND NOT EXISTS (SELECT 1 FROM migrations WHERE tenant = x) DO
        CALL run(CONCAT('CREATE DATABASE tenant', x));
        CALL add_table(x, 'customers', 'email VARCHAR(80), name VARCHAR(60), spent DECIMAL(12, 2), seen DATETIME');
        CALL add_table(x, 'orders', 'customer INT, state ENUM(''new'', ''paid''), total DECIMAL(10, 2), created TIMESTAMP(6) NULL');
        CALL add_table(x, 'order_lines', 'order_id BIGINT, item INT, amount SMALLINT, price DECIMAL(10, 2)');
        CALL add_table(x, 'stock', 'title VARCHAR(100), amount INT, weight DOUBLE');
        CALL add_table(x, 'carts', 'customer INT, content TEXT');
        CALL run(CONCAT('ALTER TABLE tenant', x, '.orders ADD note VARCHAR(200) COMMENT ''from the customer'''));
        INSERT INTO migrations VALUES (x, NOW(6));
        SET x = x - 1;
    END WHILE //
-- A file for each table would take most of the time.
CREATE PROCEDURE add_table(tenant INT, name TEXT, definitions TEXT)
    CALL run(CONCAT('CREATE TABLE tenant', tenant, '.', name, ' (id BIGINT PRIMARY KEY, ', definitions, ') TABLESPACE innodb_system')) //
CREATE PROCEDURE serve_tenants(x INT)
    WHILE x > 0 DO
        CALL run(CONCAT('INSERT INTO tenant', x, '.customers VALUES (1, ''ann@example.com'', ''Ann'', 13.70, NOW())'));
        CALL run(CONCAT('INSERT INTO tenant', x, '.carts VALUES (1, 1, ''item=12&amount=1'')'));
        CALL run(CONCAT('INSERT INTO tenant', x, '.orders VALUES (1, 1, ''paid'', 13.70, NOW(6), ''Please ring twice'')'));
        CALL run(CONCAT('INSERT INTO tenant', x, '.order_lines VALUES (1, 1, 12, 1, 13.70)'));
        CALL run(CONCAT('INSERT INTO tenant', x, '.stock VALUES (12, ''Tea pot'', 999, 0.75)'));
        SET x = x - 1;
    END WHILE //

-- Two tables with 200 columns and a key.
CREATE PROCEDURE add_wide_tables()
BEGIN
    SET SESSION group_concat_max_len = 100000;
    WITH RECURSIVE n AS (SELECT 1 x UNION ALL SELECT x + 1 FROM n WHERE x < 200)
        SELECT GROUP_CONCAT('c', x, ' ', ELT(1 + x % 5, 'VARCHAR(30) DEFAULT ''no answer''', 'INT DEFAULT 1234', 'DECIMAL(10, 2) DEFAULT 19.99',
            'DATETIME DEFAULT CURRENT_TIMESTAMP', 'BIGINT') ORDER BY x) INTO @definitions FROM n;
    CALL run(CONCAT('CREATE TABLE surveys (id INT PRIMARY KEY, ', @definitions, ')'));
    CREATE TABLE drafts LIKE surveys;
END //
CREATE PROCEDURE write_wide(x INT)
    WHILE x > 0 DO
        INSERT INTO drafts (id, c1) VALUES (x, x);
        INSERT INTO surveys (id, c1) VALUES (x, x);
        DELETE FROM drafts WHERE id = x;
        UPDATE surveys SET c5 = 'yes' WHERE id = x;
        SET x = x - 1;
    END WHILE //

-- Statements of up to 100 rows in a table without a key.
CREATE PROCEDURE log_visits(batch INT)
    WHILE batch > 0 DO
        INSERT INTO visits WITH RECURSIVE n AS (SELECT 1 x UNION ALL SELECT x + 1 FROM n WHERE x < 100)
            SELECT NOW(3), INET6_ATON(CONCAT('192.0.2.', x)), CONCAT('/items/', batch * x, '?from=search'), IF(x % 4, 200, 404), x / 700 FROM n;
        UPDATE visits SET address = NULL WHERE status = 404;
        DELETE FROM visits;
        SET batch = batch - 1;
    END WHILE //
