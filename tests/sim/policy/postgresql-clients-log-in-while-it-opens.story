# A closed PostgreSQL primary lets commits wait, so the address comes together with the order to open it, and no sooner: clients could read
# what no other member holds. C's dbworker stands still, which draws the opening out.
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
+1s     quiet
        replication to B 200ms
+1s     kill server A
        | 5.19 A server dies, open
        | 5.19 B receives no more
        | 5.19 C receives no more
        | 5.19 - nobody serves
        expect waits C the record of epoch within 2s
        | 5.19 A has the address no more
        | 5.19 A leads no more
        | 5.20 C leads term 2
        | 5.20 - primary C, epoch 2 (failover)
        | 5.20 - sync {C B}, acks 1
        | 5.20 B receives from C and acknowledges
        | 5.21 C begins timeline 3
        | 5.21 C has the record of epoch 2 written
        | 5.21 - the record of epoch 2 is committed
        expect no-address C for 50ms
        stop worker C 600ms
        expect address C within 500ms
        | 5.60 A server starts in place
        | 5.61 C has the address
        expect closed C
        busy
        expect serves C within 1s
        | 5.62 A receives from C and acknowledges
        | 5.86 C its commits wait for 1 acknowledgement
        | 5.86 C opens
        | 5.86 - C serves
