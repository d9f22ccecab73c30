# B skips an acknowledged transaction while it applies what the dead primary has left. It is not promoted; A returns, and B is rebuilt.
# The second time the primary lives: B leaves the sync set, and is rebuilt again.
cluster A B X mariadb rejoin-auto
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
+1s     applier B held 1s
        skips B
+500ms  off A
        | 2.94 A is off
        | 2.94 - nobody serves
        expect waits B may have skipped within 6s
        expect serves none for 3s
        | 3.68 B receives no more
        | 4.16 B leads term 2
        on A
        | 6.68 A is on
        expect serves A within 8s
        | 8.16 A server starts in place
        | 8.16 B leads no more
        | 8.17 A leads term 3
        | 8.17 - primary A, epoch 3 (restart)
        | 8.17 - sync {A}, acks 0
        | 8.17 A has the record of epoch 3 written
        | 8.17 - the record of epoch 3 is committed
        | 8.17 A opens
        | 8.18 A has the address
        | 8.18 - A serves
        expect sync A B within 15s
        | 9.18 - B is to be rebuilt
        | 9.18 B is rebuilt from A
        | 9.18 B dbworker ends
        | 9.21 B server dies
        | 9.71 B dbworker starts
        | 9.71 B its rebuild ends
        | 9.71 B server starts in place
        | 9.72 - B is no longer rebuilt
        | 9.92 B receives from A and acknowledges
        | 9.92 A its commits wait for 1 acknowledgement
        | 9.93 - sync {A B}, acks 1
+3s     skips B
        expect sync A within 1s
        | 13.17 B receives no more
        | 13.17 - nobody serves
        | 13.27 - sync {A}, acks 0
        expect sync A B within 90s
        | 13.27 A its commits wait for 0 acknowledgements
        | 13.27 - A serves
        | 14.27 - B is to be rebuilt
        | 14.27 B is rebuilt from A
        | 14.27 B dbworker ends
        | 14.30 B server dies
        | 14.80 B dbworker starts
        | 14.80 B its rebuild ends
        | 14.80 B server starts in place
        | 14.81 - B is no longer rebuilt
        | 14.93 B receives from A and acknowledges
        | 15.27 A its commits wait for 1 acknowledgement
        | 15.28 - sync {A B}, acks 1
        off A
        | 15.28 A is off
        | 15.28 - nobody serves
        expect serves B within 6s
        | 16.28 B receives no more
        | 16.28 B leads term 4
        | 16.28 - primary B, epoch 4 (failover)
        | 16.28 - sync {B}, acks 0
        | 16.29 B has the record of epoch 4 written
        | 16.29 - the record of epoch 4 is committed
        | 16.29 B opens
        | 16.30 B has the address
        | 16.30 - B serves
