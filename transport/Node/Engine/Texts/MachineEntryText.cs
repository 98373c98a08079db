using System.Buffers.Binary;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Locks;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Engine.Texts;

/// <summary>
/// Describes a command in the log that is addressed to one of the application's state machines. The command is decoded without the application's code.
/// </summary>
/// <param name="Summary">The kind of command, and its state machine. A handler name or a call key in the summary is text from the application.</param>
/// <param name="Json">The command's JSON, or empty if it has none.</param>
internal readonly record struct MachineEntryText(string Summary, ReadOnlyMemory<byte> Json = default)
{
    /// <summary>Describes a command, or returns null if it is a command for the store.</summary>
    /// <param name="command">The command, without its session information.</param>
    public static MachineEntryText? Of(ReadOnlySpan<byte> command)
    {
        var classified = ClassifiedCommand.Of(command);
        if (classified.Kind == CommandKind.Store) return null;
        string name = classified.Name;
        ReadOnlySpan<byte> body = classified.Body;
        var unknown = new MachineEntryText($"a command of {command.Length} bytes for {name}");
        if (!classified.HasServiceEncoding && DatabaseCommand.NameOf(body, out ReadOnlySpan<byte> json) is { } message)
        {
            return CommitContents.TryRead(body, json, out CommitContents commit)
                ? new($"a commit of {(commit.HasWrites ? "" : "read-only ")}transactions for {name}", (byte[])[(byte)'[', .. commit.Transactions])
                : new($"the command {message} for {name}", json.ToArray());
        }

        if (!classified.HasServiceEncoding) return IsOfJsonMachine(body) ? new($"a command for {name}", body[..^sizeof(uint)].ToArray()) : unknown;
        if (classified.Kind == CommandKind.Batch)
            return new($"a batch of {CommandBatch.CountIn(body)} commands for {name}, {command.Length} bytes in total");
        return classified.ReadServiceCommand() switch
        {
            ServiceCommand.Call call => new($"a {(call.IsRemote ? "remote" : "local")} call of {call.Message} for {name}", call.Json),
            ServiceCommand.Fire => new($"fires the next timer of {name}"),
            ServiceCommand.Configure setup =>
                new($"configures {name}: {setup.EventBytesMax} bytes of events, handlers [{string.Join(", ", setup.Handlers.AsEnumerable())}]"),
            ServiceCommand.Handled progress => new($"{progress.Handler} of {name} is past event {progress.Number}"),
            ServiceCommand.RemoveHandler removal => new($"removes the handler {removal.Handler} of {name}"),
            ServiceCommand.EndCall end =>
                new(
                    $"ends the external call {end.Message} \"{end.Id.Key}\" of {name} as {end.Outcome}",
                    end.Outcome == CallOutcome.Answered ? end.Body : default),
            ServiceCommand.Resolve resolve =>
                new($"{(resolve.IsRetry ? "retries" : "drops")} the failed timer or call result of {name} at entry {resolve.Index}"),
            _ => unknown,
        };
    }

    /// <summary>Returns whether the body is a command of a JSON state machine, which appends a checksum to the JSON.</summary>
    private static bool IsOfJsonMachine(ReadOnlySpan<byte> body) =>
        body.Length > sizeof(uint) && BinaryPrimitives.ReadUInt32LittleEndian(body[^sizeof(uint)..]) == Crc32C.Compute(body[..^sizeof(uint)]);
}
