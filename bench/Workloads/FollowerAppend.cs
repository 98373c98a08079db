using DEngine.Core.Raft;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Bench.Workloads;

/// <summary>A follower receives an append request, persists it and acknowledges it.</summary>
internal sealed class FollowerAppend : IWorkload
{
    private readonly RaftPass _pass = new();
    private readonly byte[] _payload = new byte[Sizes.Payload];
    private readonly Entry[] _entries;

    public FollowerAppend(int entries) => _entries = new Entry[entries];

    public void Run()
    {
        RaftNode raft = _pass.Raft;
        LogPosition previous = raft.Log.Last;
        for (int i = 0; i < _entries.Length; i++)
        {
            _entries[i] = new Entry(new LogPosition(1, previous.Index + i + 1), EntryKind.Command, _payload);
        }

        var request = new AppendRequest(1, previous, previous.Index, Round: 0, _entries.Length);
        raft.OnAppendRequest(RaftPass.Second, request, _entries, _pass.Now());
        _pass.EndPass();
        raft.OnPersisted(raft.LastTicket, _pass.Now());
        Invariant.Holds(raft.DurableIndex == previous.Index + _entries.Length, "the accepted entries are durable");
    }
}
