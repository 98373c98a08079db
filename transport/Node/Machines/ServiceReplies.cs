using DEngine.Network.Service;
using DEngine.Protocol.Client;
using DEngine.Protocol.Services;
using DEngine.Services;

namespace DEngine.StateMachines;

/// <summary>Interprets the outcomes of the commands that a <see cref="ServiceGateway"/> sends to one service.</summary>
internal sealed class ServiceReplies(string service) : IReplyInterpreter<ReadOnlyMemory<byte>>
{
    public ReplyForm<ReadOnlyMemory<byte>> Form => field ??= new(static reply => reply.ToArray()) { Machine = service, Interpreter = this };

    public ReadOnlyMemory<byte> Unwrap(ReadOnlyMemory<byte> reply, CommandBuffer command) =>
        ServiceReply.TryRead(reply) is { Status: ServiceStatus.Ok } applied ? applied.Body : ServiceErrors.ReplyIn(reply, Decode(command).Message);

    /// <summary>Only an error needs the parts of a command, so they are decoded again and not kept alive while it is in flight.</summary>
    private static ServiceCommand.Call Decode(CommandBuffer command)
    {
        _ = ServiceCommand.TryFind(command.Span, out ReadOnlySpan<byte> named);
        return (ServiceCommand.Call)ServiceCommand.TryRead(NamePrefix.After(named).ToArray())!;
    }
}
