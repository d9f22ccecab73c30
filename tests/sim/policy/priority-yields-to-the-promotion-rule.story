# The preferred replica lacks acknowledged writes, so the other one is promoted.
cluster A B C postgresql
        install A B C
        on A B C
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
14s     expect serves A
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
        | 11.00 - feature level 6 is in force
        priority C 9
        replication to C 800ms
+500ms  off A
        | 14.50 A is off
        | 14.50 - nobody serves
        expect serves B within 4s
        | 15.47 B receives no more
        | 15.47 C receives no more
        | 15.47 B leads term 2
        | 15.50 - primary B, epoch 2 (failover)
        | 15.50 - sync {B}, acks 0
        | 15.50 C receives from B and acknowledges
        | 15.51 B begins timeline 3
        | 15.51 B has the record of epoch 2 written
        | 15.51 - the record of epoch 2 is committed
        | 15.51 B opens
        | 15.52 B has the address
        | 15.52 - B serves
