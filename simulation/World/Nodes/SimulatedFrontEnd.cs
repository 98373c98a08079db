using DEngine.Core.Nodes;
using DEngine.Core.Service;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;
using DEngine.Simulation.Plans;

namespace DEngine.Simulation.World.Nodes;

/// <summary>Does what a client's connection does with a command before the event loop gets it: it applies the limits, and authorizes the caller.</summary>
internal sealed class SimulatedFrontEnd(RunPlan plan)
{
    private readonly RequestLimits? _limits = InputPlan.NodeLimitsOf(plan.Workload);

    /// <summary>Admits an attempt of a client's own session.</summary>
    /// <param name="node">The node that the attempt has reached.</param>
    /// <param name="request">The attempt.</param>
    /// <param name="payload">The payload for the log.</param>
    /// <returns>The reply with which the attempt is rejected as malformed, or null if it is admitted.</returns>
    public byte[]? Admit(Node node, Request request, out ReadOnlyMemory<byte> payload)
    {
        payload = request.Payload;
        bool opens = request.EntryKind == EntryKind.RegisterSession;
        ReadOnlyMemory<byte> command = opens ? default : payload[SessionEnvelope.HeaderSize..];
        if (_limits is not null && (opens || command.IsEmpty ? payload : PayloadFromNetwork(command.Span)) is { } sent
            && !_limits.MaySubmit(request.EntryKind, sent.Span))
            return _limits.RejectionOf(request.EntryKind, sent.Span)!.Encode();
        if (!node.Access.Published.IsEnabled) return null;
        if (opens) payload = CallerMark.Trusted.ToArray();
        if (request.Credentials is not { } caller || CallerMark.IsIn(command.Span)) return null;

        caller.Authenticate(node);
        Admission admission = Admission.Of(node.Access.Published, caller, StoreRequest.Command(command));
        CallerMark owner = admission.Mark with { Kind = CallerKind.SessionOwner };
        if (admission.IsAllowed) payload = SessionEnvelope.TryRead(request.Payload.Span, out SessionEnvelope envelope) ? owner.Into(envelope) : owner.ToArray();
        if (admission.IsAllowed || opens) return null;
        var reply = new byte[KeyValueReply.Size];
        admission.Result.ToReply(index: 0).Write(reply);
        return reply;
    }

    /// <summary>Returns why a command may not go through the node's own session, or null if it may.</summary>
    public Rejection? RejectionOf(ReadOnlySpan<byte> command) =>
        _limits is not null && PayloadFromNetwork(command) is { } sent ? _limits.RejectionOf(EntryKind.Command, sent.Span) : null;

    /// <summary>Returns the payload that a real client sends for a command, or null for a command that only a host or the simulator has.</summary>
    private static ReadOnlyMemory<byte>? PayloadFromNetwork(ReadOnlySpan<byte> command)
    {
        _ = CallerMark.Take(ref command);
        bool isRemote = StoreCommand.IsIn(command) || AccessCommand.IsIn(command) || KeyValueCommand.TryRead(command, out _)
            || (ServiceCommand.TryFind(command, out _) && !ServiceCommand.IsLocalOnly(command));
        if (!isRemote) return null;
        return CommandBuffer.Copy(command).Fill(1, 1, 0);
    }
}
