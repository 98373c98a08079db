using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Nodes;

/// <summary>
/// Shares each node's <see cref="CredentialCache"/> with every other member that stores data. The cache holds proofs, which record
/// that a password has been verified or that a token is in use. When a node fails, its clients then need no slow password hash at the next node, and their
/// tokens remain valid there. A new proof is sent immediately. All proofs are sent over a new connection, and periodically in case a frame was dropped.
/// The <see cref="TokenKeys"/> travel as proofs too.
/// </summary>
internal sealed class CredentialSharing(RaftNode raft, AccessControl access, MessageSender sender, INetwork network)
{
    private const int ProofsPerNoticeMax = 256;

    /// <summary>
    /// The minimum interval at which all proofs are sent again. Each proof adds a millisecond, which limits the traffic to a peer to 32 KB per second.
    /// </summary>
    private static readonly TimeSpan ResendIntervalMin = TimeSpan.FromSeconds(5);

    private readonly List<CredentialProof> _newProofs = [];

    /// <summary>The peers that have been sent every proof except the new ones.</summary>
    private readonly HashSet<NodeId> _notifiedPeers = [];
    private TimeSpan _resendAt;

    public CredentialCache Proofs { get; } = CreateCache(access.TokenKeys);

    /// <summary>Adds a proof after this node has verified a password, or seen a token in use. Returns false if the proof adds nothing.</summary>
    public bool Add(in CredentialProof proof)
    {
        bool isNews = Proofs.TryAdd(proof, access.State);
        if (isNews) _newProofs.Add(proof);
        return isNews;
    }

    /// <summary>Makes a random number the cluster's token key, unless this node already knows one.</summary>
    public void EnsureTokenKey(UInt128 random)
    {
        if (access.TokenKeys.All.IsEmpty) OnProof(TokenKeys.ToProof(random));
    }

    /// <summary>Schedules all proofs to be sent to a peer after a handshake, because the peer may have restarted and lost them.</summary>
    public void OnHandshake(NodeId from) => _notifiedPeers.Remove(from);

    public void OnNotice(NodeId from, ReadOnlySpan<byte> proofs)
    {
        if (!raft.Membership.IsMember(from)) return;
        for (int at = 0; at < proofs.Length; at += CredentialProof.Bytes) OnProof(CredentialProof.Read(proofs[at..]));
    }

    /// <summary>Sends proofs to peers. Call it at the end of each pass. Heartbeats cause enough passes, so it needs no deadline of its own.</summary>
    public void Tick(TimeSpan now)
    {
        access.TokenKeys.IsRequired = raft.Membership.IsInitial || EntryRules.Of(raft.Membership.Level).SignsTokensWithKeys;
        if (Proofs.Count == 0) return;
        if (now >= _resendAt)
        {
            Proofs.RemoveEnded(access.State);
            _notifiedPeers.Clear();
            _resendAt = now + ResendIntervalMin + TimeSpan.FromMilliseconds(Proofs.Count);
        }

        NotifyPeers();
        _newProofs.Clear();
    }

    private static CredentialCache CreateCache(TokenKeys keys)
    {
        var cache = new CredentialCache();
        keys.IsInUse = token => cache.Knows(token);
        return cache;
    }

    /// <summary>Records a proof. A new key is passed on, because a member that cannot reach the key's creator would otherwise reject every token.</summary>
    private void OnProof(in CredentialProof proof)
    {
        if (Proofs.TryAdd(proof, access.State) && access.TokenKeys.TryAdd(proof)) _newProofs.Add(proof);
    }

    private void NotifyPeers()
    {
        foreach (ref readonly Member member in raft.Membership.Members)
        {
            if (member.Id == raft.Id || member.IsWitness) continue;
            if (!network.IsConnected(member.Id)) _notifiedPeers.Remove(member.Id);
            else if (_notifiedPeers.Add(member.Id)) Send(member.Id, Proofs.All.OrderBy(static proof => (proof.LoginId, proof.Id)));
            else if (_newProofs.Count > 0) Send(member.Id, _newProofs);
        }
    }

    private void Send(NodeId to, IEnumerable<CredentialProof> proofs)
    {
        foreach (CredentialProof[] part in proofs.Chunk(ProofsPerNoticeMax))
        {
            byte[] bytes = new byte[part.Length * CredentialProof.Bytes];
            for (int i = 0; i < part.Length; i++) part[i].Write(bytes.AsSpan(i * CredentialProof.Bytes));
            sender.Send(to, default(LoginNotice), new Attachment(bytes));
        }
    }
}
