# With sync_received = false a member whose server has not restarted holds all that it acknowledged, applied or not.
cluster A B X mysql unsynced
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
        expect sync A B within 9s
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
+1s     applier B held 3s
+500ms  off A
        | 2.94 A is off
        | 2.94 - nobody serves
        expect serves B within 6s
        | 3.90 B receives no more
        | 3.91 B leads term 2
        | 5.48 - primary B, epoch 2 (failover)
        | 5.48 - sync {B}, acks 0
        | 5.48 B has the record of epoch 2 written
        | 5.49 - the record of epoch 2 is committed
        | 5.49 B opens
        | 5.49 B has the address
        | 5.49 - B serves
