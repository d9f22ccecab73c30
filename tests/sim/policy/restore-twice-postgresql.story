# A replica is restored while the primary serves. The old data is replaced although rejoin is manual.
cluster A B X postgresql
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
        | 1.43 A begins timeline 2
        | 1.43 A has the record of epoch 1 written
        | 1.44 - the record of epoch 1 is committed
        | 1.44 A opens
        | 1.44 - B is to be rebuilt
        | 1.44 A has the address
        | 1.44 - A serves
        | 2.43 B is rebuilt from A
        | 2.43 B dbworker ends
        | 2.46 B server dies
        | 2.96 B dbworker starts
        | 2.96 B its rebuild ends
        | 2.96 B server starts in place
        | 2.97 - B is no longer rebuilt
        | 3.18 B receives from A and acknowledges
        | 3.18 A its commits wait for 1 acknowledgement
        | 3.18 - nobody serves
        | 3.18 - A serves
        | 3.19 - sync {A B}, acks 1
        | 11.00 - feature level 6 is in force
        mark
        restore B
        expect says A A backup is being restored on B within 200ms
        switchover to B refused
        rebuild B refused
        expect serves B within 3s
        | 14.01 - sync {A}, acks 0
        | 14.01 B receives no more
        | 14.01 - nobody serves
        | 14.01 A its commits wait for 0 acknowledgements
        | 14.01 - A serves
        | 14.02 B dbworker ends
        | 14.04 B server dies
        | 14.34 B server starts in place
        | 14.34 B begins timeline 3000
        | 14.34 B dbworker starts
        | 14.50 A closes
        | 14.50 - nobody serves
        | 14.60 A has the address no more
        | 14.60 A leads no more
        | 14.60 A server dies
        | 14.60 B leads term 2
        | 14.61 - request: done
        | 14.61 - primary B, epoch 2 (restore)
        | 14.61 - sync {B}, acks 0
        | 14.61 B begins timeline 3002
        | 14.62 B has the record of epoch 2 written
        | 14.62 - the record of epoch 2 is committed
        | 14.62 B opens
        | 14.62 B has the address
        | 14.62 - B serves
        expect change restore
        expect gap 600ms
        expect sync B A within 10s
        | 15.01 A server starts in place
        | 16.03 - A is to be rebuilt: a restore left it with data that is not the cluster's
        | 16.03 A is rebuilt from B
        | 16.03 A dbworker ends
        | 16.06 A server dies
        | 16.56 A dbworker starts
        | 16.56 A its rebuild ends
        | 16.56 A server starts in place
        | 16.57 - A is no longer rebuilt
        | 16.61 A receives from B and acknowledges
        | 16.61 B its commits wait for 1 acknowledgement
        | 16.61 - nobody serves
        | 16.61 - B serves
        | 16.62 - sync {B A}, acks 1
        restore A
        expect serves A within 3s
        | 16.71 - sync {B}, acks 0
        | 16.71 A receives no more
        | 16.71 - nobody serves
        | 16.71 B its commits wait for 0 acknowledgements
        | 16.71 - B serves
        | 16.72 A dbworker ends
        | 16.74 A server dies
        | 17.04 A server starts in place
        | 17.04 A begins timeline 6000
        | 17.04 A dbworker starts
        | 17.20 B closes
        | 17.20 - nobody serves
        | 17.40 B has the address no more
        | 17.40 B leads no more
        | 17.40 B server dies
        | 17.40 A leads term 3
        | 17.41 - request: done
        | 17.41 - primary A, epoch 3 (restore)
        | 17.41 - sync {A}, acks 0
        | 17.41 A begins timeline 6003
        | 17.41 A has the record of epoch 3 written
        | 17.42 - the record of epoch 3 is committed
        | 17.42 A opens
        | 17.42 A has the address
        | 17.42 - A serves
        expect sync A B within 10s
        | 17.81 B server starts in place
        | 18.83 - B is to be rebuilt: a restore left it with data that is not the cluster's
        | 18.83 B is rebuilt from A
        | 18.83 B dbworker ends
        | 18.86 B server dies
        | 19.36 B dbworker starts
        | 19.36 B its rebuild ends
        | 19.36 B server starts in place
        | 19.36 - B is no longer rebuilt
        | 19.41 B receives from A and acknowledges
        | 19.41 A its commits wait for 1 acknowledgement
        | 19.41 - nobody serves
        | 19.41 - A serves
        | 19.42 - sync {A B}, acks 1
