# The replica is lost, and the server does not take the weaker rule. After twenty seconds it is restarted, and serves alone.
cluster A B X mariadb
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
        expect sync A B within 8s
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A has the record of epoch 1 written
        | 1.43 B receives from A and acknowledges
        | 1.43 - the record of epoch 1 is committed
        | 1.43 A opens
        | 1.43 A its commits wait for 1 acknowledgement
        | 1.44 A has the address
        | 1.44 - A serves
        | 1.44 - sync {A B}, acks 1
+1s     fails A rule
        off B
        | 2.44 B is off
        | 2.44 - nobody serves
        expect acks 0 within 3s
        | 3.61 - sync {A}, acks 0
        mark
        expect no-answers A for 17s
        expect down A within 5s
        | 23.61 A has the address no more
        | 23.86 A server dies, open
        works A
        expect serves A within 3s
        | 24.30 A server starts in place
        | 24.32 A leads no more
        | 24.33 A leads term 2
        | 24.33 - primary A, epoch 2 (restart)
        | 24.33 - sync {A}, acks 0
        | 24.33 A has the record of epoch 2 written
        | 24.33 - the record of epoch 2 is committed
        | 24.33 A opens
        | 24.34 A has the address
        | 24.34 - A serves
        expect change restart
