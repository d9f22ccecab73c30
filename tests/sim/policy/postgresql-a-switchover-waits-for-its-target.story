# The server is stopped only once the target has flushed everything, so the old primary follows without a rebuild. The address
# goes before, so that the server need not refuse clients itself.
cluster A B X postgresql
        on A B X
        | 0.00 A is on
        | 0.00 B is on
        | 0.00 X is on
        expect sync A B within 12s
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
+1s     replication to B 50ms
+1s     mark
        switchover to B
        expect no-address A within 150ms
        | 5.19 - switchover to B is asked for
        | 5.25 - nobody serves
        | 5.26 A has the address no more
        expect up A
        expect serves B within 2s
        | 5.35 A server dies, open
        | 5.35 B receives no more
        | 5.35 A leads no more
        | 5.35 B leads term 2
        | 5.36 - primary B, epoch 2 (switchover)
        | 5.36 - sync {B}, acks 0
        | 5.36 B begins timeline 3
        | 5.36 B has the record of epoch 2 written
        | 5.37 - request: done
        | 5.37 - the record of epoch 2 is committed
        | 5.37 B opens
        | 5.37 B has the address
        | 5.37 - B serves
        expect change switchover
        expect gap 300ms
        expect sync B A within 3s
        | 5.76 A server starts in place
        | 5.77 A receives from B and acknowledges
        | 5.77 B its commits wait for 1 acknowledgement
        | 5.78 - nobody serves
        | 5.78 - B serves
        | 5.79 - sync {B A}, acks 1
