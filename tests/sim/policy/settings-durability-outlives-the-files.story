# The files say "available", the cluster "quorum". That holds over a snapshot and a restart: a replica that was away when the
# primary died is not promoted, however little it lags.
cluster A B X available=60s
        install A B
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
        expect serves A within 12s
        | 1.00 A leads term 1
        | 1.40 A server starts in place
        | 1.41 B server starts in place
        | 1.43 - primary A, epoch 1 (first start)
        | 1.43 - sync {A}, acks 0
        | 1.43 A has the record of epoch 1 written
        | 1.43 B receives from A and acknowledges
        | 1.43 - the record of epoch 1 is committed
        | 1.43 A opens
        | 1.44 A has the address
        | 1.44 - A serves
+12s    set durability quorum
        | 11.00 - feature level 6 is in force
        expect sync A B within 2s
        | 13.44 A its commits wait for 1 acknowledgement
        | 13.68 - sync {A B}, acks 1
+1s     compact B
+1s     kill agent B
        | 15.68 B agent ends
+3s     expect sync A B within 9s
        | 15.68 B dbworker ends
        | 15.78 B agent starts
        | 15.78 B dbworker starts
        stop server B 40s
        | 18.68 - nobody serves
        expect acks 0 within 35s
        | 19.91 - sync {A}, acks 0
+1s     off A
        | 19.91 A its commits wait for 0 acknowledgements
        | 19.91 - A serves
        | 20.91 A is off
        | 20.91 - nobody serves
+40s    expect serves none for 10s
        | 22.91 B leads term 2
        | 62.70 B receives no more
        on A
        | 70.91 A is on
        expect serves A within 9s
        | 72.34 A server starts in place
        | 72.35 B receives from A and acknowledges
        | 72.35 B leads no more
        | 72.35 B receives no more
        | 72.35 A leads term 3
        | 72.36 - primary A, epoch 3 (restart)
        | 72.36 - sync {A}, acks 0
        | 72.36 A has the record of epoch 3 written
        | 72.36 - the record of epoch 3 is committed
        | 72.36 A opens
        | 72.37 A has the address
        | 72.37 - A serves
