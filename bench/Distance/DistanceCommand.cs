using System.ComponentModel;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd;
using DEngine.Bench.Etcd.Measuring;
using DEngine.Bench.Etcd.Systems;
using DEngine.Bench.Statistics;
using Grpc.Core;

namespace DEngine.Bench.Distance;

/// <summary>Compares DEngine with etcd when the nodes are far apart. bench/README.md describes the method.</summary>
internal sealed record DistanceCommand(string Etcd = "etcd", int Rounds = 6)
{
    private const int CallersPerConnection = 10, WarmUpRounds = 2;

    private IReadOnlyList<DistanceCase> Cases { get; init; } = DistanceCase.All;

    /// <returns>0 if every request succeeded; 1 if the run could not finish; 2 if it could not begin.</returns>
    public static async Task<int> RunAsync(string executable, string directory, string[] arguments, CancellationToken cancellationToken)
    {
        DistanceCommand command;
        DirectoryInfo data;
        try
        {
            if (!OperatingSystem.IsLinux()) throw new ArgumentException("The comparison with etcd runs only on Linux, because it reads /proc.");
            if (!File.Exists(executable)) throw new ArgumentException($"There is no server at {executable}. Run `make build` to create dist/dengine.");
            command = Parse(arguments);
            string version = EtcdProduct.VersionOf(command.Etcd, "make bench-distance DISTANCE");
            data = Directory.CreateDirectory(Path.Combine(directory, $"data-{Guid.NewGuid():N}"));
            Console.WriteLine($"Compared with etcd {version}. "
                + $"The nodes are {DistantCluster.PeersMs} ms apart, and a client \"from afar\" is {DistantCluster.AfarMs} ms from the leader.");
        }
        catch (Exception error) when (error is ArgumentException or IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine(error.Message);
            return 2;
        }

        try
        {
            await command.MeasureAsync(new Build(Path.GetFullPath(executable)), data, cancellationToken);
            return 0;
        }
        catch (Exception error) when (error is IOException or TimeoutException or Win32Exception or RpcException)
        {
            Console.Error.WriteLine($"The run failed. {error.Message}");
            return 1;
        }
        finally
        {
            data.Delete(recursive: true);
        }
    }

    private static DistanceCommand Parse(string[] arguments) => arguments.Chunk(2).Aggregate(new DistanceCommand(), (command, pair) => pair switch
    {
        ["--etcd", string path] => command with { Etcd = path },
        ["--rounds", string value] => command with { Rounds = EtcdOptions.Number(pair[0], value, 1, 100) },
        ["--cases", string words] => command with { Cases = CasesWith(words) },
        _ => throw new ArgumentException(
            $"\"{string.Join(' ', pair)}\" is not an option with its value. The options are --etcd PATH, --rounds N and --cases WORDS."),
    });

    private static DistanceCase[] CasesWith(string words) =>
        DistanceCase.All.Where(line => line.Name.Contains(words, StringComparison.Ordinal)).ToArray() is { Length: > 0 } cases ? cases
        : throw new ArgumentException($"No case has \"{words}\" in its name. The cases are: {string.Join(", ", DistanceCase.All.Select(line => line.Name))}.");

    /// <summary>Returns the median latency in milliseconds for a single caller, or the requests per second for several callers.</summary>
    private static double FigureOf(DistanceCase line, IEnumerable<LoadOutcome> turns) => line.Callers == 1
        ? LatencyCounts.PercentileMs(turns.Select(turn => turn.Latencies), 50)
        : line.Requests / turns.Average(turn => turn.Seconds);

    private async Task MeasureAsync(Build build, DirectoryInfo data, CancellationToken cancellationToken)
    {
        using DistantCluster etcd = new(new EtcdProduct(Etcd), data), ours = new(new ServerProduct(build), data);
        foreach (DistantCluster cluster in (DistantCluster[])[etcd, ours])
        {
            await cluster.StartAsync(cancellationToken);
            await using GrpcConnection store = new(cluster.EndpointAt(Place.Leader));
            await DistanceCase.FillAsync(store);
        }

        Side[] sides = [new(etcd, at => new GrpcConnection(at)), new(ours, at => new GrpcConnection(at)), new(ours, at => new NativeLoadConnection(at))];
        List<string[]> rows = [];
        foreach (DistanceCase line in Cases)
        {
            Console.WriteLine($"  {line.Name}");
            List<LoadOutcome[]> rounds = await TakeTurnsAsync(line, sides, cancellationToken);
            double Of(IEnumerable<LoadOutcome[]> some, int side) => FigureOf(line, some.Select(round => round[side]));
            string Value(int side) => $"{Estimate.Text(Of(rounds, side))}{(line.Callers == 1 ? " ms" : "/s")}";
            string OverEtcd(int side) => $"{Estimate.Of(rounds, some => Of(some, side) / Of(some, 0))}";
            rows.Add([line.Name, line.LimitMs is { } limit ? $"{limit} ms" : "", Value(0), Value(1), OverEtcd(1), Value(2), OverEtcd(2)]);
        }

        MarkdownTable.Write(["case", "limit", "etcd", "by gRPC", "relative to etcd", "native", "relative to etcd"], rows, textColumns: 1);
    }

    /// <returns>For each round, the result of each compared system's turn, which is one short burst of load.</returns>
    private async Task<List<LoadOutcome[]>> TakeTurnsAsync(DistanceCase line, Side[] sides, CancellationToken cancellationToken)
    {
        int count = (line.Callers + CallersPerConnection - 1) / CallersPerConnection;
        IStoreConnection[][] stores =
            [.. sides.Select(side => Enumerable.Range(0, count).Select(_ => side.Connect(side.Cluster.EndpointAt(line.Place))).ToArray())];
        try
        {
            TurnLoad[] loads =
                [.. stores.Select(own => new TurnLoad(new ClusterScenario(line.Name, line.Callers, caller => _ => line.Send(own[caller % count]))))];
            List<LoadOutcome[]> rounds = [];
            while (rounds.Count < WarmUpRounds + Rounds)
            {
                rounds.Add(new LoadOutcome[sides.Length]);
                foreach (int side in Turns.Shuffled(Enumerable.Range(0, sides.Length)))
                {
                    LoadOutcome turn = rounds[^1][side] = await loads[side].RunAsync(line.Requests).WaitAsync(cancellationToken);
                    if (turn.Failed > 0) throw new IOException($"A request failed in \"{line.Name}\". {turn.Error}");

                    // No cluster is suspended between turns, so the work that a turn leaves behind must finish before the next turn.
                    if (line.Callers > 1) await sides[side].Cluster.SettleAsync(cancellationToken);
                }
            }

            foreach (Side side in sides) await side.Cluster.CheckLeaderAsync(cancellationToken);
            return rounds[WarmUpRounds..];
        }
        finally
        {
            foreach (IStoreConnection store in stores.SelectMany(own => own)) await store.DisposeAsync();
        }
    }

    private sealed record Side(DistantCluster Cluster, Func<string, IStoreConnection> Connect);
}
