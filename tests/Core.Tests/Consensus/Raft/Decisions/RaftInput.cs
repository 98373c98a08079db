using DEngine.Core.Raft;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Raft.Decisions;

/// <summary>Passes a message to the matching method of a <see cref="RaftNode"/>, for test harnesses that run it without a full node.</summary>
internal static class RaftInput
{
    public static void Dispatch(RaftNode node, NodeId sender, object message, ReadOnlySpan<Entry> entries, ReadOnlySpan<byte> chunk, TimeSpan now)
    {
        switch (message)
        {
            case PreVoteRequest m: node.OnPreVoteRequest(sender, m, now); break;
            case PreVoteResponse m: node.OnPreVoteResponse(sender, m, now); break;
            case VoteRequest m: node.OnVoteRequest(sender, m, now); break;
            case VoteResponse m: node.OnVoteResponse(sender, m, now); break;
            case TimeoutNow m: node.OnTimeoutNow(sender, m, now); break;
            case StaleTerm m: node.OnStaleTerm(sender, m, now); break;
            case AppendRequest m: node.OnAppendRequest(sender, m, entries, now); break;
            case AppendAccepted m: node.OnAppendAccepted(sender, m, now); break;
            case AppendRejected m: node.OnAppendRejected(sender, m, now); break;
            case Heartbeat m: node.OnHeartbeat(sender, m, now); break;
            case HeartbeatResponse m: node.OnHeartbeatResponse(sender, m, now); break;
            case SnapshotChunk m: node.OnSnapshotChunk(sender, m, chunk, now); break;
            case SnapshotProgress m: node.OnSnapshotProgress(sender, m, now); break;
            case RecoveryNotice m: node.OnRecoveryNotice(sender, m, now); break;
            case IdentityNotice m: node.OnIdentityNotice(sender, m, now); break;
            default: throw new ArgumentException($"no such message: {message}");
        }
    }
}
