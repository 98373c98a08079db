using DEngine.Bench.Cluster;
using DEngine.Configuration;

namespace DEngine.Bench.Micro;

/// <summary>
/// A single-node cluster with its data in the temporary directory. Its methods block, because BenchmarkDotNet does not await setup methods in in-process runs.
/// </summary>
internal sealed class SingleEngine : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-bench-");
    private readonly EmbeddedEngine _engine;

    /// <param name="persistence">The persistence options, or null for MemFirst, so that no sync hides what is being measured.</param>
    public SingleEngine(PersistenceOptions? persistence = null)
    {
        string address = $"127.0.0.1:{FreePorts.Take(1)[0]}";
        _engine = EmbeddedEngine.StartAsync(new DEngineOptions
        {
            Cluster = new ClusterOptions
            {
                NodeId = 1,
                ListenAddress = address,
                InitialCluster = [new ClusterMember { Id = 1, Address = address }],
                DbRootDir = Path.Combine(_directory.FullName, "db"),
                LogDir = Path.Combine(_directory.FullName, "logs"),
            },
            Persistence = persistence ?? MemoryFirst(new FlushPolicy { Batch = new BatchFlush() }),
        }).GetAwaiter().GetResult();
        _engine.WaitReadyAsync().GetAwaiter().GetResult();
    }

    public IKeyValueClient Client => _engine.Client;

    public static PersistenceOptions MemoryFirst(FlushPolicy policy) => new() { Strategy = PersistenceStrategy.MemFirst, FlushPolicy = policy };

    /// <summary>Writes each of <see cref="Keys.Default"/>.</summary>
    public void Fill() => new KeyValueTarget(Client).FillAsync(CancellationToken.None).GetAwaiter().GetResult();

    public void Dispose()
    {
        _engine.StopAsync().GetAwaiter().GetResult();
        _directory.Delete(recursive: true);
    }
}
