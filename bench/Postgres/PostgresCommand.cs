using DEngine.Bench.Etcd.Reporting;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Postgres;

/// <summary>Compares the same EF Core code on DEngine and on PostgreSQL with synchronous standbys. bench/README.md describes the method.</summary>
internal static class PostgresCommand
{
    public static async Task<int> RunAsync(string[] arguments, CancellationToken stop)
    {
        DirectoryInfo data = Directory.CreateTempSubdirectory("dengine-postgres-");
        try
        {
            if (!OperatingSystem.IsLinux()) throw new ArgumentException("The comparison with PostgreSQL runs only on Linux, because it reads /proc.");
            PostgresOptions options = PostgresOptions.Parse(arguments);
            using var postgres = new PostgresSystem(options, stop);
            using var dengine = new DEngineSystem(options, stop);
            StoreCase[] cases = [.. options.Cases];
            StoreSystem[] systems = [postgres, dengine];
            foreach (StoreSystem system in systems)
            {
                Console.WriteLine($"Starting and warming up {system.Name} ...");
                await system.StartAsync(Path.Combine(data.FullName, system.Name));
                await system.WarmUpAsync(cases);
            }

            foreach (string query in options.Workloads.Intersect(StoreWorkload.Queries).Select(static workload => workload.Name))
            {
                if (await postgres.QueryAsync(query) != await dengine.QueryAsync(query)) throw new InvalidDataException($"The results of {query} differ.");
            }

            Dictionary<StoreCase, List<Round>> rounds = cases.ToDictionary(static line => line, static _ => new List<Round>());
            for (int round = 1; round <= options.Rounds; round++)
            {
                Console.WriteLine($"Round {round} of {options.Rounds} ...");
                foreach (StoreCase line in cases)
                {
                    Dictionary<StoreSystem, StoreTurn> turns = [];
                    foreach (StoreSystem system in Turns.Shuffled(systems)) turns[system] = await system.TakeTurnAsync(line, options.Window);
                    rounds[line].Add(new Round(turns[dengine], turns[postgres]));
                }
            }

            MachineInfo machine = MachineInfo.Read(etcdVersion: "", data.FullName);
            Console.WriteLine($"PostgreSQL {postgres.Version}; {machine.Runtime}; {machine.Cores} cores of {machine.Processor}; data on {machine.FileSystem}");
            MarkdownTable.Write(
                ["case", "callers", "ratio", "per second: DEngine / PostgreSQL", "p99, ms", "CPU per operation, µs"],
                [.. cases.Select(line => Row(line, rounds[line]))], textColumns: 1);
            return 0;
        }
        catch (Exception error) when (error is ArgumentException or IOException && !stop.IsCancellationRequested)
        {
            Console.Error.WriteLine(error.Message);
            return 2;
        }
        finally
        {
            data.Delete(recursive: true);
        }
    }

    private static string[] Row(StoreCase line, List<Round> rounds)
    {
        string place = line.Place switch { CallerPlace.Follower => ", at a follower", CallerPlace.Remote => ", remote", _ => "" };
        return
        [
            line.Workload.Name + place, $"{line.Callers}",
            $"{Estimate.Of(rounds, static some => RateOf(some.Select(static round => round.Own)) / RateOf(some.Select(static round => round.Peer)))}",
            Both(RateOf),
            Both(static turns => LatencyCounts.PercentileMs(turns.Select(static turn => turn.Latencies), 99)),
            Both(static turns => 1e6 * turns.Sum(static turn => turn.CpuSeconds) / turns.Sum(static turn => turn.Operations)),
        ];

        string Both(Func<IEnumerable<StoreTurn>, double> figureOf) =>
            $"{Estimate.Text(figureOf(rounds.Select(static round => round.Own)))} / {Estimate.Text(figureOf(rounds.Select(static round => round.Peer)))}";
    }

    private static double RateOf(IEnumerable<StoreTurn> turns) => turns.Sum(static turn => turn.Operations) / turns.Sum(static turn => turn.Seconds);

    private sealed record Round(StoreTurn Own, StoreTurn Peer);
}
