using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Services;

namespace DEngine.Simulation.Machines.Services;

/// <summary>Converts a service's commands to <see cref="CallText"/>, and converts commands and replies back to the application's types.</summary>
internal sealed class ServiceCodec(IServiceHolder holder)
{
    private readonly MessageTable _messages = holder.Service.Messages;

    /// <exception cref="ArgumentException">The object is not a command or a query that a caller could send.</exception>
    public byte[] Encode(object command, string idempotencyKey = "")
    {
        ArgumentNullException.ThrowIfNull(command);
        return _messages.Find(command.GetType()) is { Role: MessageRole.Command or MessageRole.Query } type
            ? CallText.Write(new ServiceCommand.Call(type.Name, idempotencyKey, type.Format.Write(command, "command"), IsRemote: false))
            : throw new ArgumentException(
                $"{command.GetType().Name} is not a command or query of the service. "
                + "A workload may return only types that were registered with AddCommand or AddQuery.");
    }

    /// <summary>Returns the response to an external call, or null for a timer or for a call that has no response.</summary>
    public object? ResponseIn(KeptCommand? kept) =>
        kept is { Outcome: CallOutcome.Answered } ? _messages.Find(kept.Message)!.ReplyFormat!.Read(kept.Body.Span) : null;

    /// <param name="command">See <see cref="CallText"/>.</param>
    /// <param name="reply">A <see cref="ServiceReply"/>.</param>
    public MachineCoverage.Decoded Decode(byte[] command, byte[] reply)
    {
        ServiceCommand.Call call = CallText.Read(command);
        MessageType type = _messages.Find(call.Message)!;
        ServiceReply response = ServiceReply.TryRead(reply)!.Value;
        object? decoded = type.Format.Read(call.Json.Span);
        return response.Status == ServiceStatus.Ok ? new(decoded, type is CallType ? null : type.ReplyFormat?.Read(response.Body.Span), Failure: null)
            : response.Status == ServiceStatus.Failed ? new(decoded, Reply: null, response.Text)
            : new(decoded, Reply: null, $"{response.Status}") { ReachedHandler = false };
    }
}
