# PostgreSQL closes by its end: that the primary's process is gone is the switchover going well, and no failure that lets
# another node take over.
cluster A B C postgresql
        on A B C
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
        expect serves A within 12s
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
+3s     mark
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
        switchover to B
        expect serves B within 4s
        | 4.44 - switchover to B is asked for
        | 4.45 - nobody serves
        | 4.45 A has the address no more
        | 4.45 A server dies, open
        | 4.45 B receives no more
        | 4.45 C receives no more
        | 4.45 A leads no more
        | 4.45 B leads term 2
        | 4.45 - primary B, epoch 2 (switchover)
        | 4.45 - sync {B C}, acks 1
        | 4.46 C receives from B and acknowledges
        | 4.46 B begins timeline 3
        | 4.46 B has the record of epoch 2 written
        | 4.46 - request: done
        | 4.46 - the record of epoch 2 is committed
        | 4.47 B its commits wait for 1 acknowledgement
        | 4.47 B opens
        | 4.47 B has the address
        | 4.47 - B serves
        expect change switchover
        expect gap 300ms
        expect sync A B C within 12s
        | 4.85 A server starts in place
        | 4.87 A receives from B and acknowledges
        | 4.87 - sync {B C A}, acks 1
        expect changes 1
