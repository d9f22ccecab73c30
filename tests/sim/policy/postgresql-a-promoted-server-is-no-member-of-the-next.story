# E is promoted, and hands over before it has opened. Its log can still grow, so it may be unable to follow. As a member of the next sync
# set it would hold writes that all others lack, and nobody could take over when that primary is lost too.
cluster A B C D E postgresql
        on A B C D E
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 C is on
        | 0.00 D is on
        | 0.00 E is on
        expect sync A B C D E within 12s
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.41 C server starts in place
        | 1.41 D server starts in place
        | 1.41 E server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A begins timeline 2
        | 1.44 A has the record of epoch 1 written
        | 1.44 - the record of epoch 1 is committed
        | 1.44 A opens
        | 1.44 - B is to be rebuilt
        | 1.44 - C is to be rebuilt
        | 1.44 A has the address
        | 1.44 - A serves
        | 1.44 - D is to be rebuilt
        | 1.45 - E is to be rebuilt
        | 2.43 B is rebuilt from A
        | 2.43 C is rebuilt from A
        | 2.43 D is rebuilt from A
        | 2.43 E is rebuilt from A
        | 2.43 B dbworker ends
        | 2.43 C dbworker ends
        | 2.43 D dbworker ends
        | 2.43 E dbworker ends
        | 2.46 B server dies
        | 2.46 C server dies
        | 2.46 D server dies
        | 2.46 E server dies
        | 2.96 B dbworker starts
        | 2.96 B its rebuild ends
        | 2.96 B server starts in place
        | 2.96 C dbworker starts
        | 2.96 C its rebuild ends
        | 2.96 C server starts in place
        | 2.96 D dbworker starts
        | 2.96 D its rebuild ends
        | 2.96 D server starts in place
        | 2.96 E dbworker starts
        | 2.96 E its rebuild ends
        | 2.96 E server starts in place
        | 2.97 - B is no longer rebuilt
        | 2.97 - D is no longer rebuilt
        | 2.97 - C is no longer rebuilt
        | 2.98 - E is no longer rebuilt
        | 3.18 B receives from A and acknowledges
        | 3.18 C receives from A and acknowledges
        | 3.18 D receives from A and acknowledges
        | 3.18 E receives from A and acknowledges
        | 3.18 A its commits wait for 1 acknowledgement
        | 3.18 - nobody serves
        | 3.18 - A serves
        | 3.19 - sync {A B}, acks 1
        | 3.20 - sync {A B C}, acks 1
        | 3.20 A its commits wait for 2 acknowledgements
        | 3.20 - nobody serves
        | 3.20 - A serves
        | 3.21 - sync {A B C}, acks 2
        | 3.21 - sync {A B C D}, acks 2
        | 3.21 - sync {A B C D E}, acks 2
+1s     start A fails
        fails E open
        kill server A
        | 4.21 A server dies, open
        | 4.21 B receives no more
        | 4.21 C receives no more
        | 4.21 D receives no more
        | 4.21 E receives no more
        | 4.21 - nobody serves
        expect primary E within 1s
        | 4.21 A has the address no more
        | 4.21 A leads no more
        | 4.22 E leads term 2
        | 4.22 - primary E, epoch 2 (failover)
        | 4.22 - sync {E B C D}, acks 2
+15ms   switchover to D
        | 4.22 B receives from E and acknowledges
        | 4.22 C receives from E and acknowledges
        | 4.22 D receives from E and acknowledges
        | 4.22 E begins timeline 3
        | 4.23 E has the record of epoch 2 written
        | 4.23 - the record of epoch 2 is committed
        expect leader D within 1s
        | 4.23 - switchover to D is asked for
        | 4.24 E leads no more
        | 4.24 D receives no more
        | 4.24 C receives no more
        | 4.24 B receives no more
        | 4.24 D leads term 3
+3ms    errant E
        | 4.24 - primary D, epoch 3 (switchover)
        | 4.24 - sync {D B C}, acks 2
        | 4.24 E server dies
        | 4.24 B receives from D and acknowledges
        | 4.24 C receives from D and acknowledges
        expect primary D within 2s
+20ms   off D
        | 4.25 D begins timeline 4
        | 4.25 D has the record of epoch 3 written
        | 4.25 - request: done
        | 4.25 - the record of epoch 3 is committed
        | 4.26 D its commits wait for 2 acknowledgements
        | 4.26 D opens
        | 4.26 D has the address
        | 4.26 - D serves
        | 4.26 D is off
        | 4.26 - nobody serves
        expect serves B within 5s
        | 4.64 E server starts in place
        | 5.31 B receives no more
        | 5.31 C receives no more
        | 5.31 B leads term 4
        | 5.32 - primary B, epoch 4 (failover)
        | 5.32 - sync {B C}, acks 1
        | 5.32 C receives from B and acknowledges
        | 5.32 B begins timeline 5
        | 5.33 B has the record of epoch 4 written
        | 5.33 - the record of epoch 4 is committed
        | 5.33 B its commits wait for 1 acknowledgement
        | 5.33 B opens
        | 5.34 B has the address
        | 5.34 - B serves
