# While its replay is held up, a standby goes on receiving and acknowledging whatever primary_conninfo says. A's agent and dbworker
# stand still, so only the end of C's receiver keeps A from answering beside the new primary.
cluster A B C postgresql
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
+1s     applier C held 20s
        fails C follow
+100ms  quiet
+100ms  stop agent A 10s
        stop worker A 10s
        expect serves B within 5s
        | 5.18 A has the address no more
        | 5.18 - nobody serves
        | 5.30 B receives no more
        | 5.31 C receives no more
        | 5.31 B leads term 2
        | 5.31 - primary B, epoch 2 (failover)
        | 5.31 - sync {B C}, acks 1
        | 5.32 B begins timeline 3
        | 5.32 B has the record of epoch 2 written
        | 5.32 - the record of epoch 2 is committed
        | 6.31 - sync {B}, acks 0
        | 6.31 B opens
        | 6.32 B has the address
        | 6.32 - B serves
        expect open A
        mark
        busy
        expect no-answers A for 2s
        expect answers B
