using System.Buffers;
using System.Collections.Concurrent;
using System.Net;
using System.Text;
using DEngine.Bench.Etcd.Measuring;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.Membership;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace DEngine.Bench.Etcd.Systems;

/// <summary>
/// A <see cref="Worker"/> with a minimal store on dotNext's Raft: its TCP transport, its log, which is flushed for each commit, and a dictionary.
/// </summary>
internal static class DotNextNode
{
    public const string Command = "dotnext-worker";

    private const int KeyBytes = 8, CallersMax = 100;

    /// <param name="directory">The directory for the log and snapshots.</param>
    /// <param name="own">The node's own address.</param>
    /// <param name="members">The addresses of all members.</param>
    public static int Serve(string directory, string own, string[] members)
    {
        // A dotNext leader cannot name a successor, so the first node gets a shorter election timeout.
        int timeout = own == members[0] ? 500 : 1500;
        RaftCluster.TcpConfiguration configuration = Configure(own, own, members, timeout);

        // The default chunk size of 4 KiB would create a new file every few puts. dotNext's log in private memory is no faster than this memory-mapped one.
        var options = new WriteAheadLog.Options { Location = Path.Combine(directory, "log"), ConcurrencyLevel = CallersMax, ChunkSize = 1 << 20 };
        var store = new Store(Directory.CreateDirectory(Path.Combine(directory, "snapshots")));
        store.RestoreAsync().AsTask().GetAwaiter().GetResult();
        using var log = new WriteAheadLog(options, store);
        using var cluster = new RaftCluster(configuration) { AuditTrail = log };
        cluster.StartAsync().GetAwaiter().GetResult();
        var loads = new LoadServer(
            _ => new LoadCallers(_ => PutAsync, _ => throw new NotSupportedException(), transact: null, () => Task.CompletedTask), embedded: null);
        return Worker.Serve(request =>
        {
            if (request.TransferTo is not null) _ = ((IRaftCluster)cluster).ResignAsync(CancellationToken.None).AsTask().GetAwaiter().GetResult();
            return new WorkerReply(!cluster.LeadershipToken.IsCancellationRequested, loads.Serve(request));
        });

        async Task PutAsync(int key) => await cluster.ReplicateAsync((ReadOnlyMemory<byte>)(byte[])[.. LoadCallers.Keys.Bytes[key], .. LoadCallers.Keys.Value]);
    }

    /// <summary>Returns the transport settings of a node in a cluster with fixed members. The other nodes reach it at its public address.</summary>
    public static RaftCluster.TcpConfiguration Configure(string listenAddress, string publicAddress, string[] members, int electionTimeoutMs)
    {
        var configuration = new RaftCluster.TcpConfiguration(IPEndPoint.Parse(listenAddress))
        {
            PublicEndPoint = IPEndPoint.Parse(publicAddress),
            ColdStart = false,
            LowerElectionTimeout = electionTimeoutMs,
            UpperElectionTimeout = electionTimeoutMs + 500,
            ConfigurationStorage = null,
        };
        var storage = (InMemoryClusterConfigurationStorage<EndPoint>)configuration.ConfigurationStorage!;
        InMemoryClusterConfigurationStorage<EndPoint>.Builder initial = storage.CreateInitialConfigurationBuilder();
        foreach (string member in members) initial.Add(IPEndPoint.Parse(member));
        initial.Build();
        return configuration;
    }

    private sealed class Store(DirectoryInfo snapshots) : SimpleStateMachine(snapshots)
    {
        private const int EntriesOfSnapshot = 100_000;

        private readonly ConcurrentDictionary<string, byte[]> _entries = new();

        protected override ValueTask<bool> ApplyAsync(LogEntry entry, CancellationToken token)
        {
            if (!entry.IsConfiguration && entry.TryGetPayload(out ReadOnlySequence<byte> payload) && payload.Length > KeyBytes) Put(payload.ToArray());
            return new(entry.Index % EntriesOfSnapshot == 0);
        }

        protected override async ValueTask PersistAsync(IAsyncBinaryWriter writer, CancellationToken token)
        {
            foreach (byte[] entry in _entries.Values) await writer.WriteAsync(entry, lengthFormat: null, token);
        }

        protected override async ValueTask RestoreAsync(FileInfo snapshotFile, CancellationToken token)
        {
            _entries.Clear();
            foreach (byte[] entry in (await File.ReadAllBytesAsync(snapshotFile.FullName, token)).Chunk(KeyBytes + LoadCallers.Keys.Value.Length)) Put(entry);
        }

        private void Put(byte[] entry) => _entries[Encoding.ASCII.GetString(entry, 0, KeyBytes)] = entry;
    }
}
