using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Nodes;

/// <summary>
/// Gives every member with data the <see cref="LoginProofs"/> of the others, from feature level 0.3 on. So the clients of a node that fails need no slow hash at
/// the next one, and their tokens go on there. A new proof is sent at once. All are sent over a new connection, and now and then in case a frame was dropped.
/// </summary>
internal sealed class LoginSharing(RaftNode raft, AccessControl access, MessageSender sender, INetwork network)
{
    private const int ProofsPerNoticeMax = 256;

    /// <summary>Between two repeats. Each proof adds a millisecond, which bounds the traffic to a peer at 32 KB a second.</summary>
    private static readonly TimeSpan RepeatIntervalMin = TimeSpan.FromSeconds(5);

    private readonly List<LoginProof> _news = [];

    /// <summary>The peers that have been sent all but the news.</summary>
    private readonly HashSet<NodeId> _told = [];
    private TimeSpan _repeatAt;

    public LoginProofs Proofs { get; } = new();

    /// <summary>This node has verified a password, or seen a token in use. False: that adds nothing.</summary>
    public bool Add(in LoginProof proof)
    {
        bool isNews = Proofs.TryAdd(proof, access.State);
        if (isNews) _news.Add(proof);
        return isNews;
    }

    /// <summary>The peer may have restarted, and lost its proofs.</summary>
    public void OnGreeting(NodeId from) => _told.Remove(from);

    public void OnNotice(NodeId from, ReadOnlySpan<byte> proofs)
    {
        if (!raft.Membership.IsMember(from)) return;
        for (int at = 0; at < proofs.Length; at += LoginProof.Bytes) _ = Proofs.TryAdd(LoginProof.Read(proofs[at..]), access.State);
    }

    /// <summary>At the end of each pass. Heartbeats cause enough passes, so it has no deadline of its own.</summary>
    public void Tick(TimeSpan now)
    {
        if (Proofs.Count == 0) return;
        if (now >= _repeatAt)
        {
            Proofs.RemoveEnded(access.State);
            _told.Clear();
            _repeatAt = now + RepeatIntervalMin + TimeSpan.FromMilliseconds(Proofs.Count);
        }

        if (raft.Membership.Level >= FeatureLevel.Third) TellPeers();
        _news.Clear();
    }

    private void TellPeers()
    {
        foreach (ref readonly Member member in raft.Membership.Members)
        {
            if (member.Id == raft.Id || member.IsWitness) continue;
            if (!network.IsConnected(member.Id)) _told.Remove(member.Id);
            else if (_told.Add(member.Id)) Send(member.Id, Proofs.All.OrderBy(static proof => (proof.Login, proof.Id)));
            else if (_news.Count > 0) Send(member.Id, _news);
        }
    }

    private void Send(NodeId to, IEnumerable<LoginProof> proofs)
    {
        foreach (LoginProof[] part in proofs.Chunk(ProofsPerNoticeMax))
        {
            byte[] bytes = new byte[part.Length * LoginProof.Bytes];
            for (int i = 0; i < part.Length; i++) part[i].Write(bytes.AsSpan(i * LoginProof.Bytes));
            sender.Send(to, default(LoginNotice), new Attachment(bytes));
        }
    }
}
