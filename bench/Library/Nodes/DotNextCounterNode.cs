using System.Buffers.Binary;
using DEngine.Bench.Etcd.Systems;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace DEngine.Bench.Library.Nodes;

/// <summary>A dotNext node with its TCP transport and its write-ahead log. bench/README.md lists the settings.</summary>
internal sealed class DotNextCounterNode : ICounterNode
{
    /// <summary>A dotNext leader cannot choose its successor, so the first node has the shorter election timeout.</summary>
    private const int FirstTimeoutMs = 3000, OthersTimeoutMs = 6000;

    private const int ConcurrencyLevel = 2000, ChunkBytes = 1 << 20, EntriesPerSnapshot = 100_000;

    private readonly ReadOnlyMemory<byte> _command = new byte[ICounterNode.CommandBytes];
    private readonly Counter _counter;
    private readonly WriteAheadLog _log;
    private readonly RaftCluster _cluster;

    private DotNextCounterNode(NodeSetup setup, Counter counter)
    {
        _counter = counter;
        _log = new WriteAheadLog(
            new WriteAheadLog.Options { Location = Path.Combine(setup.Directory, "log"), ConcurrencyLevel = ConcurrencyLevel, ChunkSize = ChunkBytes },
            counter);
        int timeoutMs = setup.Index == 0 ? FirstTimeoutMs : OthersTimeoutMs;
        _cluster = new RaftCluster(DotNextNode.Configure(setup.ListenAddress, setup.Members[setup.Index], setup.Members, timeoutMs)) { AuditTrail = _log };
    }

    public bool IsLeader => !_cluster.LeadershipToken.IsCancellationRequested;

    public long Applied => _counter.Count;

    public static async Task<ICounterNode> StartAsync(NodeSetup setup)
    {
        var counter = new Counter(Directory.CreateDirectory(Path.Combine(setup.Directory, "snapshots")));
        await counter.RestoreAsync();
        var node = new DotNextCounterNode(setup, counter);
        await node._cluster.StartAsync();
        return node;
    }

    public async Task ProposeAsync(TimedCaller caller)
    {
        while (caller.Next()) await _cluster.ReplicateAsync(_command);
    }

    public async Task HandOverAsync() => await ((IRaftCluster)_cluster).ResignAsync(CancellationToken.None);

    public async ValueTask DisposeAsync()
    {
        await _cluster.StopAsync();
        await _cluster.DisposeAsync();
        await _log.DisposeAsync();
        await _counter.DisposeAsync();
    }

    private sealed class Counter(DirectoryInfo snapshots) : SimpleStateMachine(snapshots)
    {
        private long _count;

        public long Count => Volatile.Read(ref _count);

        protected override ValueTask<bool> ApplyAsync(LogEntry entry, CancellationToken token)
        {
            if (!entry.IsConfiguration && entry.Length == ICounterNode.CommandBytes) Volatile.Write(ref _count, _count + 1);
            bool takesSnapshot = entry.Index % EntriesPerSnapshot == 0;
            return ValueTask.FromResult(takesSnapshot);
        }

        protected override async ValueTask PersistAsync(IAsyncBinaryWriter writer, CancellationToken token)
        {
            byte[] state = new byte[sizeof(long)];
            BinaryPrimitives.WriteInt64LittleEndian(state, Count);
            await writer.WriteAsync(state, lengthFormat: null, token);
        }

        protected override async ValueTask RestoreAsync(FileInfo snapshotFile, CancellationToken token)
        {
            byte[] state = await File.ReadAllBytesAsync(snapshotFile.FullName, token);
            Volatile.Write(ref _count, BinaryPrimitives.ReadInt64LittleEndian(state));
        }
    }
}
