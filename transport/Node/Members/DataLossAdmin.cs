using DEngine.Core.Nodes;
using DEngine.Core.Recovery;
using DEngine.Network.Access;
using DEngine.Protocol.Primitives;

namespace DEngine.Engine;

/// <summary>
/// Executes the admin request to continue although acknowledged writes may be lost. This node executes it by itself, without a leader. Thread-safe.
/// </summary>
internal sealed class DataLossAdmin(NodeContext context, LoopCalls loop, NodeCondition condition)
{
    public async Task<LossAcceptance> AcceptAsync(Administrator? by, PendingLossAcceptance request, CancellationToken cancellationToken)
    {
        NodeId[] givenUp = [.. (request.GiveUp ?? []).Select(node => new NodeId(node))];
        (LossDecision response, LossCost cost) = await loop.AskAsync(by, Submit, cancellationToken).ConfigureAwait(false);
        return response.Outcome switch
        {
            LossOutcome.Accepted when !request.Allows(cost) && !request.IsDryRun =>
                throw new InvalidRequestException(LossAcceptance.DescribeEmptyStoreRejection(context.NodeId)),
            LossOutcome.Accepted => new LossAcceptance
            {
                NodeId = context.NodeId,
                LastIndex = cost.LastIndex,
                LongestNodeId = response.Longest.Value,
                LongestIndex = response.Last.Index,
                ReadableIndex = cost.ReadableIndex,
                EmptiesStore = cost.EmptiesStore,
                IsDryRun = request.IsDryRun,
            },
            LossOutcome.NothingToAccept => throw new InvalidRequestException(condition.WhyNoLossToAccept),
            LossOutcome.WouldGiveUpMore => throw new InvalidRequestException(NodeCondition.WhyLossNotAccepted(response.Longest.Value, response.Last.Index)),
            _ => throw new InvariantViolationException($"unknown outcome {response.Outcome}"),
        };

        (LossDecision, LossCost) Submit(Node node, TimeSpan now)
        {
            (LossDecision expected, LossCost price) = node.PreviewLoss(givenUp);
            return (request.Allows(price) ? node.AcceptLoss(now, givenUp) : expected, price);
        }
    }
}
