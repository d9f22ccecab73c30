# C is promoted, and restarted by hand while its agent stands still for a moment: it is a standby again, and the agent has not seen it
# down. A second promotion for the same epoch would take the next epoch's timeline, so the restart costs C that epoch.
cluster A B C postgresql rejoin-auto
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
        fails B follow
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
+3ms    stop agent C 300ms
+50ms   restart C
        | 4.21 C begins timeline 3
        | 4.21 C has the record of epoch 2 written
        | 4.25 C server dies
        | 4.25 C server starts in place
+500ms  off C
        | 4.50 C leads no more
        | 4.51 B leads term 3
        | 4.51 - primary B, epoch 3 (failover)
        | 4.51 - sync {B}, acks 0
        | 4.52 B begins timeline 4
        | 4.52 B has the record of epoch 3 written
        | 4.52 - the record of epoch 3 is committed
        | 4.52 B opens
        | 4.53 B has the address
        | 4.53 - B serves
        | 4.75 C is off
        works B
        expect serves B within 8s
