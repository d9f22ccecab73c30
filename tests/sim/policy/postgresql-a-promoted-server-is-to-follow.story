# C is promoted, but cannot be opened. Closed, it takes clients' commits and answers none. B takes over; only a start makes C a standby
# again.
cluster A B C postgresql
        on A B C
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
        expect sync A B C within 12s
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.41 C server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A begins timeline 2
        | 1.43 A has the record of epoch 1 written
        | 1.44 - the record of epoch 1 is committed
        | 1.44 A opens
        | 1.44 - B is to be rebuilt
        | 1.44 A has the address
        | 1.44 - A serves
        | 1.44 - C is to be rebuilt
        | 2.43 B is rebuilt from A
        | 2.43 C is rebuilt from A
        | 2.43 B dbworker ends
        | 2.43 C dbworker ends
        | 2.46 B server dies
        | 2.46 C server dies
        | 2.96 B dbworker starts
        | 2.96 B its rebuild ends
        | 2.96 B server starts in place
        | 2.96 C dbworker starts
        | 2.96 C its rebuild ends
        | 2.96 C server starts in place
        | 2.97 - B is no longer rebuilt
        | 2.97 - C is no longer rebuilt
        | 3.18 B receives from A and acknowledges
        | 3.18 C receives from A and acknowledges
        | 3.18 A its commits wait for 1 acknowledgement
        | 3.18 - nobody serves
        | 3.18 - A serves
        | 3.19 - sync {A B}, acks 1
        | 3.19 - sync {A B C}, acks 1
+1s     start A fails
        fails C open
        mark
        kill server A
        | 4.19 A server dies, open
        | 4.19 B receives no more
        | 4.19 C receives no more
        | 4.19 - nobody serves
        expect primary C within 1s
        | 4.19 A has the address no more
        | 4.19 A leads no more
        | 4.20 C leads term 2
        | 4.20 - primary C, epoch 2 (failover)
        | 4.20 - sync {C B}, acks 1
        expect serves B within 5s
        | 4.20 B receives from C and acknowledges
        | 4.21 C begins timeline 3
        | 4.21 C has the record of epoch 2 written
        | 4.21 - the record of epoch 2 is committed
        | 5.22 C leads no more
        | 5.23 B receives no more
        | 5.23 B leads term 3
        | 5.23 - primary B, epoch 3 (failover)
        | 5.23 - sync {B}, acks 0
        | 5.23 C server dies
        | 5.24 B begins timeline 4
        | 5.24 B has the record of epoch 3 written
        | 5.24 - the record of epoch 3 is committed
        | 5.24 B opens
        | 5.25 B has the address
        | 5.25 - B serves
        expect no-answers C
        expect down C within 1s
        expect sync B C within 12s
        | 5.63 C server starts in place
        | 5.63 C receives from B and acknowledges
        | 5.64 B its commits wait for 1 acknowledgement
        | 5.64 - nobody serves
        | 5.64 - B serves
        | 5.65 - sync {B C}, acks 1
