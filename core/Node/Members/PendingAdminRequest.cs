using DEngine.Protocol.Access;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Orders;

/// <summary>The outcome of an admin request.</summary>
/// <param name="Answer">The last response that was received. If it is not final, the request timed out.</param>
/// <param name="MayHaveActed">
/// Whether a leader has acted on the request, may have acted, or may still act. If false, the request has changed nothing, and never will (Z12).
/// </param>
internal readonly record struct AdminResult(AdminResponse Answer, bool MayHaveActed);

/// <summary>An admin request on the node that it was submitted to. Use it only on the event loop.</summary>
/// <param name="order">The request, which must be well-formed.</param>
/// <param name="deadline">The time from which no more messages are sent for the request.</param>
internal sealed class PendingAdminRequest(AdminRequest order, TimeSpan deadline)
{
    /// <summary>The outcome, or null while the request is in progress.</summary>
    public AdminResult? Result { get; internal set; }

    internal AdminRequest Request { get; set; } = order;

    /// <summary>The caller who submitted the request, or <c>default</c> if authentication is not enabled as far as this node knows.</summary>
    internal CallerMark Caller { get; init; }

    /// <summary>Whether the request is for this node to step down, and is done once another node leads. The new leader is never notified of it.</summary>
    internal bool IsLocal { get; set; }

    internal TimeSpan Deadline { get; } = deadline;

    /// <summary>The node that was asked last, or is asked next.</summary>
    internal NodeId Target { get; set; }

    /// <summary>The ID of the message that is waiting for its response, or null if there is none.</summary>
    internal ulong? RequestId { get; set; }

    internal ulong Token { get; set; }

    /// <summary>When the next message is sent, or the outstanding one is abandoned.</summary>
    internal TimeSpan NextAt { get; set; }

    /// <summary>The time until which a message without a token is retried. A leader acts only on a message with a token, so such a retry is harmless.</summary>
    internal TimeSpan RetryUntil { get; set; }

    internal AdminResponse Response { get; set; }

    internal bool MayHaveActed { get; set; }
}
