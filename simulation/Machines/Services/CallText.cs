using System.Buffers.Binary;
using System.Text;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// Converts a service call to and from the text that a workload generates and a scenario shows: <c>Hold:{"Seat":7}</c>, or <c>Hold/KEY:{"Seat":7}</c> with an
/// idempotency key.
/// </summary>
internal static class CallText
{
    private static ReadOnlySpan<byte> Blanks => " \t\n\r"u8;

    public static byte[] Write(ServiceCommand.Call call) =>
    [
        .. Encoding.UTF8.GetBytes(call.IdempotencyKey.Length == 0 ? $"{call.Message}:" : $"{call.Message}/{call.IdempotencyKey}:"),
        .. call.Json.Span.TrimEnd(Blanks),
    ];

    /// <summary>
    /// Encodes a timer's command or an external call's request in the form in which callers send commands to its state machine. A JSON state machine's command
    /// ends in a checksum.
    /// </summary>
    public static byte[] Write(KeptCommand timer)
    {
        if (timer.Message.Length > 0) return Write(new ServiceCommand.Call(timer.Message, "", timer.Json, IsRemote: false));
        byte[] command = [.. timer.Json, 0, 0, 0, 0];
        BinaryPrimitives.WriteUInt32LittleEndian(command.AsSpan(timer.Json.Length), Crc32C.Compute(timer.Json));
        return command;
    }

    /// <summary>Converts the reply to a timer's entry to the form in which a JSON state machine replies to its callers.</summary>
    public static byte[] AsJsonMachineReply(byte[] reply)
    {
        ServiceReply read = ServiceReply.TryRead(reply)!.Value;
        return read.Status == ServiceStatus.Ok ? read.Body.ToArray() : [(byte)'!', .. read.Body.Span];
    }

    public static ServiceCommand.Call Read(byte[] text)
    {
        int colon = Array.IndexOf(text, (byte)':');
        if (colon < 0) throw new FormatException($"A service command must be written as NAME:JSON, not {MachineDefinition.Escape(text)}.");
        string[] names = Encoding.UTF8.GetString(text, 0, colon).Split('/', 2);
        return new ServiceCommand.Call(names[0], names is [_, var key] ? key : "", text.AsMemory(colon + 1), IsRemote: false);
    }

    /// <summary>
    /// Encodes a number as white space after the JSON. The service sees the same command, and the checkers can distinguish this call from an identical one of
    /// another client.
    /// </summary>
    public static ServiceCommand.Call Numbered(ServiceCommand.Call call, ulong number)
    {
        List<byte> json = [.. call.Json.Span];
        for (; number > 0; number /= (ulong)Blanks.Length) json.Add(Blanks[(int)(number % (ulong)Blanks.Length)]);
        return call with { Json = json.ToArray() };
    }
}
