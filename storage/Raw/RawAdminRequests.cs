using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Orders;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Raw;

/// <summary>
/// Tracks the admin requests about members that were submitted to a <see cref="RawNode"/>, and converts each result into the outcome of its
/// <see cref="RawRequest"/>.
/// </summary>
/// <param name="node">The node that executes the requests, as it does for an embedded engine.</param>
/// <param name="timeout">The timeout of each request.</param>
internal sealed class RawAdminRequests(Node node, TimeSpan timeout)
{
    private readonly List<(RawRequest Request, PendingAdminRequest Order)> _requests = [];
    private readonly List<(RawRequest Request, Replacement Replacement, TimeSpan Deadline)> _replacements = [];

    public RawRequest Submit(AdminRequest adminRequest, TimeSpan now)
    {
        _requests.Add((new RawRequest(), node.SubmitOrder(adminRequest, now + timeout)));
        return _requests[^1].Request;
    }

    public RawRequest Replace(NodeId member, TimeSpan now)
    {
        _replacements.Add((new RawRequest(), Replacement.Of(member, node.Raft), now + timeout));
        return _replacements[^1].Request;
    }

    /// <summary>Takes the next step of each replacement. Call it before the node's pass, which then sends what they have changed.</summary>
    public void AdvanceReplacements(TimeSpan now)
    {
        foreach ((RawRequest request, Replacement replacement, TimeSpan deadline) in _replacements)
        {
            ReplacementStep step = node.Advance(replacement, now);
            if (step.Stage != ReplacementStage.Waits || now >= deadline) End(request, step.Stage == ReplacementStage.Done, replacement.HasBegun, step.Reason);
        }

        _replacements.RemoveAll(static pending => pending.Request.Outcome != RawOutcome.Pending);
    }

    /// <summary>Sets the outcome of each admin request that has completed. Call it after the node's pass.</summary>
    public void CompleteRequests()
    {
        foreach ((RawRequest request, PendingAdminRequest adminRequest) in _requests)
        {
            if (adminRequest.Result is var (response, mayHaveActed)) End(request, response.Status == AdminStatus.Done, mayHaveActed, response.Status);
        }

        _requests.RemoveAll(static pending => pending.Request.Outcome != RawOutcome.Pending);
    }

    /// <summary>Sets the outcome of all pending requests to unknown, because no more responses will arrive.</summary>
    public void Abandon()
    {
        foreach (RawRequest request in _requests.Select(static pending => pending.Request).Concat(_replacements.Select(static pending => pending.Request)))
            request.Outcome = RawOutcome.Unknown;
    }

    private static void End(RawRequest request, bool isDone, bool mayHaveActed, Enum reason) =>
        (request.Outcome, request.Reason) = isDone ? (RawOutcome.Done, null) : (mayHaveActed ? RawOutcome.Unknown : RawOutcome.Refused, reason.ToString());
}
