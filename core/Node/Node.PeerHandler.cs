using DEngine.Core.Writes;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Nodes;

internal sealed partial class Node
{
    /// <summary>Routes a peer's message, together with its sender and its arrival time.</summary>
    private readonly struct PeerHandler(Node node, NodeId from, TimeSpan now) : IPeerMessageHandler
    {
        public void OnMessage<TMessage>(in TMessage message, in Attachment attachment)
            where TMessage : struct, IPeerMessage<TMessage>
        {
            switch (message)
            {
                // The request counts only as a heartbeat. The leader sends the entries again, as if they had been lost.
                case AppendRequest { EntryCount: > 0 } m when node.PausesAppends: node._raft.OnHeartbeat(from, new Heartbeat(m.Term, 0, 0), now); break;
                case AppendRequest m:
                    node._raft.OnAppendRequest(from, m, attachment.Entries, now);
                    node.Lag.OnAppendRequest(from, m);
                    break;
                case AppendAccepted m: node._raft.OnAppendAccepted(from, m, now); break;
                case AppendRejected m: node._raft.OnAppendRejected(from, m, now); break;
                case Heartbeat m: node._raft.OnHeartbeat(from, m, now); break;
                case HeartbeatResponse m: node._raft.OnHeartbeatResponse(from, m, now); break;
                case SnapshotChunk m: node._raft.OnSnapshotChunk(from, m, attachment.Bytes, now); break;
                case SnapshotProgress m: node._raft.OnSnapshotProgress(from, m, now); break;
                case PreVoteRequest m: node._raft.OnPreVoteRequest(from, m, now); break;
                case PreVoteResponse m: node._raft.OnPreVoteResponse(from, m, now); break;
                case VoteRequest m: node._raft.OnVoteRequest(from, m, now); break;
                case VoteResponse m: node._raft.OnVoteResponse(from, m, now); break;
                case TimeoutNow m: node._raft.OnTimeoutNow(from, m, now); break;
                case StaleTerm m: node._raft.OnStaleTerm(from, m, now); break;
                case RecoveryNotice m: node._raft.OnRecoveryNotice(from, m, now); break;
                case IdentityNotice m:
                    node._raft.OnIdentityNotice(from, m, now);
                    node.Lag.OnIdentityNotice();
                    break;
                case DigestNotice m: node._digests.OnNotice(from, m); break;
                case DigestReport m: node._digests.OnReport(from, m); break;
                case MemoryNotice { ReportsFullDisk: true } m: node._fullDisks.OnNotice(from, m, now); break;
                case MemoryNotice m: node.Memory.OnNotice(from, m, now); break;
                case StateWanted m: node._raft.OnStateWanted(from, m, now); break;
                case ValueRequest m:
                    node.Preference.OnValueRequest(from);
                    node._repairSource?.OnRequest(from, m, attachment.Bytes);
                    break;
                case ValueAnswer m: node._pages?.OnValueResponse(m, attachment.Bytes); break;
                case FillRequest m: node._gaps.OnRequest(from, m); break;
                case FillAnswer m: node._gaps.OnResponse(from, m, attachment.Entries, now); break;
                case ReadIndexRequest m: node._reader.OnRequest(from, m, now); break;
                case ReadIndexResponse m: node._reader.OnResponse(from, m, now); break;
                case ForwardedCommand m:
                    Write write = node.Unwrap(ReplyTarget.ForPeer(from, m.Id), m.Kind, attachment.Bytes.ToArray(), m.LeaderTerm, now);
                    if (!write.IsInternal) node._raft.OnForwardedBy(from, now);
                    node._proposer.Submit(write, now);
                    break;
                case ForwardedResult m: node._forwarder.OnResult(from, m, attachment.Bytes, now); break;
                case OrderRequest m: node._sender.Send(from, node._adminAuthorizer.Serve(from, m, now)); break;
                case OrderResponse m: node._adminClient.OnResponse(from, m, now); break;
                case JoinProbe m: node._adminServer.OnProbe(from, m); break;
                case StateRequest m: node.Machines?.OnStateRequest(from, m, now); break;
                case StateChunk m: node.Machines?.OnStateChunk(from, m, attachment.Bytes, now); break;
                case ArchiveNotice m: node.Archive?.OnNotice(from, m); break;
                case LoginNotice: node.CredentialSharing.OnNotice(from, attachment.Bytes); break;
                default: Invariant.Broken($"nothing handles a {TMessage.Kind}"); break;
            }
        }
    }
}
