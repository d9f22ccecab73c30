# A replica is restored while the primary serves. The old data is replaced although rejoin is manual.
cluster A B X mysql
        install A B
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
14s     expect serves A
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
        | 11.00 - feature level 6 is in force
        mark
        restore B
        expect says A A backup is being restored on B within 200ms
        switchover to B refused
        rebuild B refused
        expect serves B within 3s
        | 14.01 - sync {A}, acks 0
        | 14.01 A its commits wait for 0 acknowledgements
        | 14.01 B receives no more
        | 14.02 B dbworker ends
        | 14.04 B server dies
        | 14.34 B server starts in place
        | 14.34 B dbworker starts
        | 14.50 A closes
        | 14.50 - nobody serves
        | 14.60 A has the address no more
        | 14.60 A leads no more
        | 14.60 B leads term 2
        | 14.61 - request: done
        | 14.61 - primary B, epoch 2 (restore)
        | 14.61 - sync {B}, acks 0
        | 14.61 B has the record of epoch 2 written
        | 14.61 - the record of epoch 2 is committed
        | 14.61 B opens
        | 14.62 B has the address
        | 14.62 - B serves
        expect change restore
        expect gap 600ms
        expect sync B A within 10s
        | 15.62 - A is to be rebuilt: a restore left it with data that is not the cluster's
        | 15.62 A is rebuilt from B
        | 15.62 A dbworker ends
        | 15.65 A server dies
        | 16.15 A dbworker starts
        | 16.15 A its rebuild ends
        | 16.15 A server starts in place
        | 16.15 - A is no longer rebuilt
        | 16.36 A receives from B and acknowledges
        | 16.36 B its commits wait for 1 acknowledgement
        | 16.37 - sync {B A}, acks 1
        restore A
        expect serves A within 3s
        | 16.41 - sync {B}, acks 0
        | 16.41 B its commits wait for 0 acknowledgements
        | 16.41 A receives no more
        | 16.41 A dbworker ends
        | 16.43 A server dies
        | 16.73 A server starts in place
        | 16.73 A dbworker starts
        | 16.90 B closes
        | 16.90 - nobody serves
        | 17.10 B has the address no more
        | 17.10 B leads no more
        | 17.10 A leads term 3
        | 17.11 - request: done
        | 17.11 - primary A, epoch 3 (restore)
        | 17.11 - sync {A}, acks 0
        | 17.11 A has the record of epoch 3 written
        | 17.11 - the record of epoch 3 is committed
        | 17.11 A opens
        | 17.12 A has the address
        | 17.12 - A serves
        expect sync A B within 10s
        | 18.12 - B is to be rebuilt: a restore left it with data that is not the cluster's
        | 18.12 B is rebuilt from A
        | 18.12 B dbworker ends
        | 18.15 B server dies
        | 18.65 B dbworker starts
        | 18.65 B its rebuild ends
        | 18.65 B server starts in place
        | 18.66 - B is no longer rebuilt
        | 18.86 B receives from A and acknowledges
        | 18.86 A its commits wait for 1 acknowledgement
        | 18.87 - sync {A B}, acks 1
