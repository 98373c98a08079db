using System.Globalization;
using System.Text;
using System.Text.Json;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Machines;

/// <summary>What a <see cref="Warehouse"/> must answer and hold, from the bytes of its commands. It uses nothing of the engine but CRC-32C.</summary>
internal sealed class WarehouseModel
{
    private readonly int[] _counts = new int[4];
    private long _lastBooked;

    public void Judge(Applied<IStateMachine, byte[], byte[]> applied)
    {
        string expected = Apply(applied.Command, applied.Context.Index);
        if (Encoding.UTF8.GetString(applied.Reply) != expected) throw new InvalidOperationException($"the model says {expected}");
        Warehouse.Stock stock = ((Warehouse)applied.State).State;
        bool isSame = _counts.Index().All(item => stock.Counts.GetValueOrDefault(item.Index) == item.Item);
        if (!isSame || (stock.Recent.LastOrDefault()?.Index ?? 0) != _lastBooked)
            throw new InvalidOperationException($"the model has the counts {string.Join(' ', _counts)}, last changed by entry {_lastBooked}");
    }

    private string Apply(byte[] command, long index)
    {
        int length = command.Length - sizeof(uint);
        if (length < 1 || BitConverter.ToUInt32(command, length) != Crc32C.Compute(command.AsSpan(0, length))) return "!FormatException";
        using JsonDocument movement = JsonDocument.Parse(command.AsMemory(0, length));
        int item = movement.RootElement.GetProperty("Item").GetInt32();
        int count = _counts[item] + movement.RootElement.GetProperty("Change").GetInt32();
        if (count < 0) return "!InvalidOperationException";
        (_counts[item], _lastBooked) = (count, index);
        return count.ToString(CultureInfo.InvariantCulture);
    }
}
