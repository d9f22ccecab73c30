# The only holder of the last writes is gone. Unless it is known to be off, the restore is refused.
cluster A B X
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
        off B
        | 14.00 B is off
        | 14.00 - nobody serves
        expect acks 0 within 3s
        | 15.11 - sync {A}, acks 0
        cut A | B X
        on B
        | 15.11 B is on
+5s     restore B refused
        | 15.11 A its commits wait for 0 acknowledgements
        | 15.11 - A serves
        | 15.93 A closes
        | 15.93 - nobody serves
        | 15.93 A has the address no more
        | 16.10 A leads no more
        | 16.26 X leads term 2
        | 16.26 X leads no more
        | 16.26 B leads term 3
        | 16.76 B server starts in place
        off A
        | 20.11 A is off
        restore B
        expect serves B within 3s
        | 20.13 B dbworker ends
        | 20.15 B server dies
        | 20.45 B server starts in place
        | 20.45 B dbworker starts
        | 20.46 - request: done
        | 20.46 - primary B, epoch 3 (restore)
        | 20.46 - sync {B}, acks 0
        | 20.46 B has the record of epoch 3 written
        | 20.46 - the record of epoch 3 is committed
        | 20.46 B opens
        | 20.47 B has the address
        | 20.47 - B serves
        heal
        on A
        | 20.47 A is on
        expect sync B A within 15s
        | 20.87 A server starts in place
        | 21.90 - A is to be rebuilt: a restore left it with data that is not the cluster's
        | 21.90 A is rebuilt from B
        | 21.90 A dbworker ends
        | 21.93 A server dies
        | 22.43 A dbworker starts
        | 22.43 A its rebuild ends
        | 22.43 A server starts in place
        | 22.44 - A is no longer rebuilt
        | 22.46 A receives from B and acknowledges
        | 22.47 B its commits wait for 1 acknowledgement
        | 22.48 - sync {B A}, acks 1
