using System.Globalization;
using DEngine.Bench.Archives;
using DEngine.Bench.Budget;
using DEngine.Bench.Cluster;
using DEngine.Bench.Commands;
using DEngine.Bench.Distance;
using DEngine.Bench.Etcd;
using DEngine.Bench.Etcd.Systems;
using DEngine.Bench.Large;
using DEngine.Bench.Library;
using DEngine.Bench.Library.Nodes;
using DEngine.Bench.Micro;
using DEngine.Bench.Postgres;
using DEngine.Bench.Services;
using DEngine.Bench.Sqlite;
using DEngine.Bench.Tenants;

switch (args)
{
    case ["budget"]:
        return BudgetCommand.Run(BudgetFile.Find());
    case ["budget", string path]:
        return BudgetCommand.Run(path);
    case ["cluster", string executable]:
        return await ClusterBenchCommand.RunAsync(executable, TimeSpan.FromSeconds(5));
    case ["cluster", string executable, string seconds] when double.TryParse(seconds, CultureInfo.InvariantCulture, out double duration) && duration > 0:
        return await ClusterBenchCommand.RunAsync(executable, TimeSpan.FromSeconds(duration));
    case ["stalled", string executable]:
        return await ClusterBenchCommand.RunStalledAsync(executable, TimeSpan.FromSeconds(5));
    case ["stalled", string executable, string seconds] when double.TryParse(seconds, CultureInfo.InvariantCulture, out double duration) && duration > 0:
        return await ClusterBenchCommand.RunStalledAsync(executable, TimeSpan.FromSeconds(duration));
    case ["etcd", string executable, string directory, .. string[] options]:
        return await ClusterBenchCommand.UntilInterruptedAsync(stop => EtcdBenchCommand.RunAsync(executable, directory, options, stop));
    case ["distance", string executable, string directory, .. string[] options]:
        return await ClusterBenchCommand.UntilInterruptedAsync(stop => DistanceCommand.RunAsync(executable, directory, options, stop));
    case ["large", string executable, string directory, .. string[] options]:
        return await ClusterBenchCommand.UntilInterruptedAsync(stop => LargeCommand.RunAsync(executable, directory, options, stop));
    case ["library", string directory, .. string[] options]:
        return await ClusterBenchCommand.UntilInterruptedAsync(stop => LibraryCommand.RunAsync(directory, options, stop));
    case [NodeHost.Command, string libraries, string liveMegabytes]:
        return NodeHost.ServeOn(libraries, int.Parse(liveMegabytes, CultureInfo.InvariantCulture));
    case [Worker.Command, string libraries, .. string[] node] when node.Length <= 2:
        return Worker.ServeOn(libraries, configPath: node.FirstOrDefault(), hasShop: node.Length == 2);
    case [DotNextNode.Command, string place, string own, .. string[] members]:
        return Worker.Guarded(() => DotNextNode.Serve(place, own, members));
    case ["long-write", string rows] when int.TryParse(rows, out int count) && count > 0:
        return await ClusterBenchCommand.UntilInterruptedAsync(stop => LongWriteCommand.RunAsync(count, stop));
    case [LongWriteNode.Command, string setup]:
        return Worker.Guarded(() => LongWriteNode.Serve(setup));
    case ["postgres", .. string[] options]:
        return await ClusterBenchCommand.UntilInterruptedAsync(stop => PostgresCommand.RunAsync(options, stop));
    case [StoreWorker.Command, string setup]:
        return Worker.Guarded(() => StoreWorker.Serve(setup));
    case ["flat", string executable, string seconds] when ushort.TryParse(seconds, out ushort duration) && duration >= 3:
        return await ClusterBenchCommand.UntilInterruptedAsync(stop => FlatCommand.RunAsync(executable, TimeSpan.FromSeconds(duration), stop));
    case ["profile", string executable, string directory, string seconds] when ushort.TryParse(seconds, out ushort duration) && duration > 0:
        return await ClusterBenchCommand.UntilInterruptedAsync(stop => ProfileCommand.RunAsync(executable, directory, TimeSpan.FromSeconds(duration), stop));
    case ["services", .. string[] release] when release.Length <= 1:
        return await ClusterBenchCommand.UntilInterruptedAsync(stop => ServicesCommand.RunAsync(release.FirstOrDefault(), stop));
    case ["sqlite", string executable, string released, string megabytes] when ushort.TryParse(megabytes, out ushort size) && size > 0:
        return await ClusterBenchCommand.UntilInterruptedAsync(stop => SqliteRun.RunAsync(executable, released, size, stop));
    case ["restore"]:
        return RestoreCommand.Run();
    case ["calls"]:
        return await ClusterBenchCommand.UntilInterruptedAsync(ServicesCommand.RunCallsAsync);
    case ["archive", string executable, .. string[] options]:
        return await ClusterBenchCommand.UntilInterruptedAsync(stop => ArchiveCommand.RunAsync(executable, options, stop));
    case ["tenants", string executable]:
        return await ClusterBenchCommand.UntilInterruptedAsync(stop => TenantsCommand.RunAsync(executable, TenantsCommand.ConnectionsDefault, stop));
    case ["tenants", string executable, string connections] when ushort.TryParse(connections, out ushort count) && count > 0:
        return await ClusterBenchCommand.UntilInterruptedAsync(stop => TenantsCommand.RunAsync(executable, count, stop));
    case [Flood.Command, string endpoint, string connections]:
        return await Flood.RunAsync(endpoint, int.Parse(connections, CultureInfo.InvariantCulture));
    case ["replay", string archive]:
        return await ReplayCommand.RunAsync(archive);
    case ["state"]:
        return StateCommand.Execute(keys: 1_000_000, valueBytes: 100, memoryBytes: 64L << 20);
    case ["strategies"]:
        return await StrategiesCommand.ExecuteAsync(rounds: 31);
    case ["sync"]:
        return SyncCommand.Execute(rounds: 5_000);
    case ["micro", .. string[] arguments]:
        return MicroCommand.Run(arguments);
    default:
        Console.Error.WriteLine("""
            budget [FILE]                 bytes allocated per operation, compared with bench/allocation-budget.json; fails if over budget
            cluster EXECUTABLE [SECONDS]  load on three servers of that executable, and on three embedded engines; 5 s per scenario
            stalled EXECUTABLE [SECONDS]  only the cluster scenario with a suspended follower: write rate with and without it, and its catch-up time
            etcd EXECUTABLE DIRECTORY [--rounds N] [--window SECONDS] [--warm-up SECONDS] [--history new|full] [--cases A,B] [--etcd PATH|none]
                 [--release DIRECTORY] [--with NAME=DIRECTORY[,VARIABLE=VALUE]...]... [--set FIELD=VALUE]... [--data DIRECTORY]
                                          three nodes compared with etcd and other builds, in alternating turns; writes ratios.json, results.json and index.html
            distance EXECUTABLE DIRECTORY [--etcd PATH] [--rounds N] [--cases WORDS]
                                          three nodes 10 ms apart and a client 70 ms away, compared with etcd in alternating turns
            large EXECUTABLE DIRECTORY [--data-mb N] [--heap-mib N|none] [--set FIELD=VALUE]... [--etcd PATH|none] [--small-keys N]
                  [--release DIRECTORY] [--with NAME=DIRECTORY[,VARIABLE=VALUE]...]...
                                          single nodes are filled, overwritten, killed and verified in turns:
                                          memory, bytes written, disk, startup time and put rates
            large EXECUTABLE DIRECTORY --cluster [--data-mb N] [--heap-mib N|none] [--set FIELD=VALUE]... [--puts-per-second N] [--down-seconds N]
                                          three nodes under steady writes: a follower is killed, one is replaced, a backup is restored
            library DIRECTORY [--release DIRECTORY] [--cases A,B] [--systems A,B] [--rounds N] [--window SECONDS] [--warm-up SECONDS]
                    [--live-mb N] [--heap-mib N] [--data DIRECTORY]
                                          a custom state machine in three processes, compared with a release and with dotNext: rate, latency and CPU
            long-write ROWS               three processes delete that many indexed rows in one statement: the slowest put, lost locks and elections;
                                          fails if a put fails, a lock is lost or there is an election
            postgres [--cases A,B] [--callers N,M] [--rounds N] [--window SECONDS] [--warm-up SECONDS] [--rtt MILLISECONDS] [--reads lease] [--security secret]
                                          EF Core and Dapper on three nodes, compared with PostgreSQL with two synchronous standbys
            flat EXECUTABLE SECONDS       puts at full speed over 20,000 keys, for 3 s or more; fails if a node's memory or disk usage grows
            profile EXECUTABLE DIRECTORY SECONDS
                                          records three servers under load with dotnet-trace, as speedscope files
            calls                         a service's external calls: their rate, and idle CPU usage with 100,000 of them waiting
            services [RELEASE_DIRECTORY]  service commands compared with puts, 100,000 timers pending and due together,
                                          and a JsonStateMachine compared with the release's
            sqlite EXAMPLE RELEASED_EXAMPLE MEGABYTES
                                          examples/sqlite compared with a release's, in heaps of 512 MiB: bytes written, restart, insert rate, CPU and catch-up
            restore                       CPU time to load a database of 1,000,000 indexed rows, relative to 100,000; fails above 15
            archive EXECUTABLE [--release DIRECTORY] [--hours N] [--days N]
                                          a restore of 24 hours of one put per second from a distant S3, compared with a release; listings after 7 days
            tenants EXECUTABLE [CONNECTIONS]
                                          a quiet tenant during a flood of requests, leases and 2,000 connections;
                                          fails if its p99 more than triples despite quotas
            replay DIRECTORY              entries that a restore from that archive replays per second
            state                         memory and time per key in the two key-value stores
            strategies                    puts with DiskFirst and each MemFirst flush policy, in alternating turns: medians and their ratio
            sync                          one entry and a sync in both logs, in alternating turns: medians and their ratio
            micro [OPTIONS]               benchmarks of single components; options are BenchmarkDotNet's (--filter '*Codec*')
            """);
        return 2;
}
