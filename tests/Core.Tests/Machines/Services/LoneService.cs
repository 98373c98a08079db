using System.Buffers;
using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Services;

namespace DEngine.Core.Tests.Machines;

/// <summary>One replica of a service, whose entries come from the test.</summary>
internal sealed class LoneService(IStateMachine machine)
{
    public ServiceCore Core { get; } = ServiceCore.Adopt(machine)!;

    public ApplyContext Context { get; set; } = new(0) { Level = FeatureLevel.Fifth, History = 7, DateMs = 1 };

    /// <param name="message">The name of the command.</param>
    /// <param name="json">The command's JSON, with single quotes in place of double quotes.</param>
    /// <param name="key">The idempotency key, or an empty string for none.</param>
    public ServiceReply Send(string message, string json, string key = "")
    {
        var call = new ServiceCommand.Call(message, key, Encoding.UTF8.GetBytes(json.Replace('\'', '"')), IsRemote: false);
        Assert.Null(Core.RejectionOfJson(call)?.Subject);
        return Apply(call);
    }

    public ServiceReply Apply(ServiceCommand command)
    {
        var reply = new ArrayBufferWriter<byte>();
        Context = Context with { Index = Context.Index + 1 };
        machine.Apply(Context, command.Encode([]).Span[1..], reply);
        machine.Publish(Context.Index);
        return ServiceReply.TryRead(reply.WrittenMemory)!.Value;
    }

    public List<byte[]> Snapshot()
    {
        List<byte[]> pieces = [];
        using IStateCapture capture = machine.Capture();
        for (var piece = new ArrayBufferWriter<byte>(); capture.WriteNext(piece); piece.Clear()) pieces.Add(piece.WrittenSpan.ToArray());
        return pieces;
    }

    /// <summary>Creates another replica that has only this one's snapshot.</summary>
    public LoneService RestoredIn(IStateMachine empty)
    {
        IStateRestore restore = empty.BeginRestore();
        foreach (byte[] piece in Snapshot()) restore.Read(piece);
        empty.Restore(restore, Context.Index);
        return new LoneService(empty) { Context = Context };
    }
}
