# A node in maintenance that has to lead leaves its server stopped too, and the maintenance can be ended without a primary.
cluster A B X
        install A B
        on A B X
14s     expect serves A
        maintenance B on
+1s     kill server B
        off A
        expect leader B within 6s
        expect down B for 5s
        maintenance B off
        expect up B within 3s
        expect serves none
