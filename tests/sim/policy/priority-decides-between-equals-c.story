# Whichever replica wins the election, the preferred one is promoted if it holds as much.
cluster A B C mysql
        install A B C
        on A B C
14s     expect serves A
        priority C 2
        quiet
+1s     mark
        off A
        expect primary C within 2s
        expect changes 1
