namespace DEngine.Protocol.Wire;

/// <summary>The kind of message in a frame. The values are sent on the wire, and must never be changed or reused.</summary>
internal enum MessageKind : byte
{
    /// <summary><see cref="Messages.PreVoteRequest"/>, between peers.</summary>
    PreVoteRequest = 1,

    /// <summary><see cref="Messages.PreVoteResponse"/>, between peers.</summary>
    PreVoteResponse = 2,

    /// <summary><see cref="Messages.VoteRequest"/>, between peers.</summary>
    VoteRequest = 3,

    /// <summary><see cref="Messages.VoteResponse"/>, between peers.</summary>
    VoteResponse = 4,

    /// <summary><see cref="Messages.TimeoutNow"/>, between peers.</summary>
    TimeoutNow = 5,

    /// <summary><see cref="Messages.StaleTerm"/>, between peers.</summary>
    StaleTerm = 6,

    /// <summary><see cref="Messages.AppendRequest"/> with its entries, between peers.</summary>
    AppendRequest = 16,

    /// <summary><see cref="Messages.AppendAccepted"/>, between peers.</summary>
    AppendAccepted = 17,

    /// <summary><see cref="Messages.AppendRejected"/>, between peers.</summary>
    AppendRejected = 18,

    /// <summary><see cref="Messages.Heartbeat"/>, between peers.</summary>
    Heartbeat = 19,

    /// <summary><see cref="Messages.HeartbeatResponse"/>, between peers.</summary>
    HeartbeatResponse = 20,

    /// <summary><see cref="Messages.SnapshotChunk"/> with its bytes, between peers.</summary>
    SnapshotChunk = 21,

    /// <summary><see cref="Messages.SnapshotProgress"/>, between peers.</summary>
    SnapshotProgress = 22,

    /// <summary><see cref="Messages.DigestNotice"/>, between peers.</summary>
    DigestNotice = 23,

    /// <summary><see cref="Messages.DigestReport"/>, between peers.</summary>
    DigestReport = 24,

    /// <summary><see cref="Messages.RecoveryNotice"/>, between peers.</summary>
    RecoveryNotice = 25,

    /// <summary><see cref="Messages.IdentityNotice"/>, leader to peer.</summary>
    IdentityNotice = 26,

    /// <summary><see cref="Messages.MemoryNotice"/>, voter to leader.</summary>
    MemoryNotice = 27,

    /// <summary><see cref="Messages.StateWanted"/>, member to leader.</summary>
    StateWanted = 28,

    /// <summary><see cref="Messages.ReadIndexRequest"/>, between peers.</summary>
    ReadIndexRequest = 32,

    /// <summary><see cref="Messages.ReadIndexResponse"/>, between peers.</summary>
    ReadIndexResponse = 33,

    /// <summary><see cref="Messages.ForwardedCommand"/> with its payload, between peers.</summary>
    ForwardedCommand = 34,

    /// <summary><see cref="Messages.ForwardedResult"/> with the reply, between peers.</summary>
    ForwardedResult = 35,

    /// <summary><see cref="Messages.FillRequest"/>, between peers.</summary>
    FillRequest = 36,

    /// <summary><see cref="Messages.FillAnswer"/> with its entries, between peers.</summary>
    FillAnswer = 37,

    /// <summary><see cref="Messages.OrderRequest"/>, between peers.</summary>
    OrderRequest = 38,

    /// <summary><see cref="Messages.OrderResponse"/>, between peers.</summary>
    OrderResponse = 39,

    /// <summary><see cref="Messages.JoinProbe"/>, between peers.</summary>
    JoinProbe = 40,

    /// <summary><see cref="Messages.StateRequest"/>, between peers.</summary>
    StateRequest = 41,

    /// <summary><see cref="Messages.StateChunk"/> with its bytes, between peers.</summary>
    StateChunk = 42,

    /// <summary><see cref="Messages.LoginNotice"/> with its proofs, between peers.</summary>
    LoginNotice = 43,

    /// <summary><see cref="Messages.ValueRequest"/> with the key, between peers.</summary>
    ValueRequest = 44,

    /// <summary><see cref="Messages.ValueAnswer"/> with the value, between peers.</summary>
    ValueAnswer = 45,

    /// <summary><see cref="Messages.ArchiveNotice"/>, leader to member.</summary>
    ArchiveNotice = 47,

    /// <summary><see cref="Messages.ClientCommand"/> with its payload, client to node.</summary>
    ClientCommand = 64,

    /// <summary><see cref="Messages.ClientGet"/> with the key, client to node.</summary>
    ClientGet = 65,

    /// <summary><see cref="Messages.ClientScan"/> with prefix and after-key, client to node.</summary>
    ClientScan = 66,

    /// <summary><see cref="Messages.ClientWatchMembers"/>, client to node.</summary>
    ClientWatchMembers = 67,

    /// <summary><see cref="Messages.ClientQuery"/> with the query, client to node; from wire version 3.</summary>
    ClientQuery = 68,

    /// <summary><see cref="Messages.ClientWatch"/> with the request, client to node; from wire version 3.</summary>
    ClientWatch = 69,

    /// <summary><see cref="Messages.ClientWatchCredit"/>, client to node; from wire version 3.</summary>
    ClientWatchCredit = 70,

    /// <summary><see cref="Messages.ClientWatchCancel"/>, client to node; from wire version 3.</summary>
    ClientWatchCancel = 71,

    /// <summary><see cref="Messages.ClientLogin"/> with name and password, client to node; from wire version 3.</summary>
    ClientLogin = 72,

    /// <summary><see cref="Messages.ClientTrace"/>, client to node; from wire version 3.</summary>
    ClientTrace = 73,

    /// <summary><see cref="Messages.ClientResult"/> with the reply, node to client.</summary>
    ClientResult = 80,

    /// <summary><see cref="Messages.ClientGetResult"/> with the value, node to client.</summary>
    ClientGetResult = 81,

    /// <summary><see cref="Messages.ClientScanResult"/> with its records, node to client.</summary>
    ClientScanResult = 82,

    /// <summary><see cref="Messages.ClientMembers"/>, node to client.</summary>
    ClientMembers = 83,

    /// <summary><see cref="Messages.ClientEntry"/> with the value, node to client; from wire version 3.</summary>
    ClientEntry = 84,

    /// <summary><see cref="Messages.ClientAnswer"/> with the query's result, node to client; from wire version 3.</summary>
    ClientAnswer = 85,

    /// <summary><see cref="Messages.ClientWatchHistory"/>, node to client; from wire version 3.</summary>
    ClientWatchHistory = 86,

    /// <summary><see cref="Messages.ClientWatchBatch"/> with the batch, node to client; from wire version 3.</summary>
    ClientWatchBatch = 87,

    /// <summary><see cref="Messages.ClientWatchEnd"/> with its text, node to client; from wire version 3.</summary>
    ClientWatchEnd = 88,
}

/// <summary>Classifies messages by kind, for decisions that a node makes before it reads a message.</summary>
internal static class MessageKinds
{
    /// <summary>
    /// Returns whether a message is accepted only from a member. That applies to responses to a leader or a candidate, and to requests that only a member may
    /// make. Messages from a leader or a candidate are evaluated by their term and log instead, because the receiver may not know the latest membership yet
    /// (BUGS M5).
    /// </summary>
    public static bool RequiresMemberSender(this MessageKind kind) => kind is MessageKind.PreVoteResponse or MessageKind.VoteResponse or MessageKind.StaleTerm
        or MessageKind.AppendAccepted or MessageKind.AppendRejected or MessageKind.HeartbeatResponse or MessageKind.SnapshotProgress
        or MessageKind.DigestReport or MessageKind.MemoryNotice or MessageKind.StateWanted or MessageKind.ReadIndexRequest or MessageKind.ValueRequest;
}
