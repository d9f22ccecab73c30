# While the first primary is being opened, its replica is in no sync set yet. That is no reason to advise a forced failover.
cluster A B X
        fails A open
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
        expect primary A within 5s
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        expect no-waits B accept the loss for 2s
        | 1.43 A has the record of epoch 1 written
        | 1.43 B receives from A and acknowledges
        | 1.43 - the record of epoch 1 is committed
        | 2.44 - sync {A B}, acks 1
        | 2.44 A leads no more
        | 2.44 B receives no more
        | 2.45 B leads term 2
        | 2.45 - primary B, epoch 2 (failover)
        | 2.45 B has the record of epoch 2 written
        | 2.45 B its commits wait for 1 acknowledgement
        | 2.45 A receives from B and acknowledges
        | 2.45 - the record of epoch 2 is committed
        | 2.46 B opens
        | 2.46 B has the address
        | 2.46 - B serves
        works A
        expect sync A B within 12s
