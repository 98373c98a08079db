using System.Globalization;
using System.Text;
using System.Text.Json;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Machines;

/// <summary>
/// Computes the replies and state that a <see cref="Warehouse"/> must have, from the bytes of its commands. It uses none of the engine's code except CRC-32C.
/// </summary>
internal sealed class WarehouseModel
{
    private readonly int[] _counts = new int[4];
    private long _lastBooked;
    private ulong? _digest;

    /// <summary>Checks that an encoded command has a valid checksum, and omits a parameter that has its default value.</summary>
    public static void CheckEncoded(Warehouse.Movement movement, byte[] command)
    {
        if (!IsIntact(command) || (command.AsSpan().IndexOf("\"Note\""u8) < 0) != (movement.Note is null))
            throw new ViolationException($"MODEL {movement} is encoded as {MachineDefinition.Escape(command)}");
    }

    public void Check(Applied<IStateMachine, byte[], byte[]> applied)
    {
        string expected = Apply(applied.Command, applied.Context.Index);
        if (Encoding.UTF8.GetString(applied.Reply) != expected) throw new InvalidOperationException($"the model says {expected}");
        var warehouse = (Warehouse)applied.State;
        int count = warehouse.DecodeReply(applied.Reply, out string? failure);
        if ((failure is null ? count.ToString(CultureInfo.InvariantCulture) : $"!{failure}") != expected)
            throw new InvalidOperationException("the decoded reply differs from the expected one");
        ulong digest = warehouse.ComputeDigest();
        if (_digest is { } before && (digest == before) == (failure is null))
            throw new InvalidOperationException("the digest must change if and only if the state changes");
        _digest = digest;
        Warehouse.Stock stock = warehouse.State;
        bool isSame = _counts.Index().All(item => stock.Counts.GetValueOrDefault(item.Index) == item.Item);
        if (!isSame || (stock.Recent.LastOrDefault()?.Index ?? 0) != _lastBooked)
            throw new InvalidOperationException($"the model has the counts {string.Join(' ', _counts)}, last changed by entry {_lastBooked}");
        if (applied.Events.Count != (failure is null ? 1 : 0)) throw new InvalidOperationException("only a command that succeeds emits an event");
    }

    private static bool IsIntact(byte[] command) =>
        command.Length - sizeof(uint) is >= 1 and var length && BitConverter.ToUInt32(command, length) == Crc32C.Compute(command.AsSpan(0, length));

    private string Apply(byte[] command, long index)
    {
        if (!IsIntact(command)) throw new InvalidOperationException("a leader must accept only complete commands");
        using JsonDocument movement = JsonDocument.Parse(command.AsMemory(..^sizeof(uint)));
        int item = movement.RootElement.GetProperty("Item").GetInt32();
        int count = _counts[item] + movement.RootElement.GetProperty("Change").GetInt32();
        if (count < 0) return "!InvalidOperationException";
        (_counts[item], _lastBooked) = (count, index);
        return count.ToString(CultureInfo.InvariantCulture);
    }
}
