namespace DEngine.Core.StateMachine.Control;

/// <summary>What the log says about one state machine. It is the same on every node, whatever code that runs.</summary>
internal sealed class MachineRecord
{
    /// <summary>It has had a command.</summary>
    public bool IsUsed { get; set; }

    /// <summary>The cluster's version, with the words that its commands may use, and the defaults of all its versions so far.</summary>
    public MachineCode Code { get; set; } = MachineCode.None;

    /// <summary>Of all its commands so far.</summary>
    public long Bytes { get; set; }

    public Comparison Comparison { get; private init; } = new();

    /// <summary>The members that have said that their replica is halted, by id.</summary>
    public SortedDictionary<uint, Halt> Halts { get; } = [];

    /// <summary>The commands that were skipped lately, so that an order to skip one may be repeated.</summary>
    public SortedSet<long> Skipped { get; } = [];

    /// <summary>There is nothing to keep in a snapshot (U2).</summary>
    public bool IsBlank => !IsUsed && Halts.Count == 0;

    /// <summary>Takes the version and the words of a member's code. The defaults stay, because data that was stored with them may still be there.</summary>
    public void TakeVersion(MachineCode code) => Code = new MachineCode(code.Version, code.Words, []) { Defaults = Code.Defaults };

    public static MachineRecord Read(BinaryReader reader)
    {
        var read = new MachineRecord
        {
            IsUsed = reader.ReadBoolean(),
            Code = MachineCode.Read(reader),
            Bytes = reader.ReadInt64(),
            Comparison = Comparison.Read(reader),
        };
        foreach ((uint node, Halt halt) in reader.ReadList(() => (reader.ReadUInt32(), new Halt(MachineFault.Read(reader), reader.ReadInt64()))))
            read.Halts[node] = halt;
        read.Skipped.UnionWith(reader.ReadList(reader.ReadInt64));
        return read;
    }

    public void Write(BinaryWriter writer)
    {
        writer.Write(IsUsed);
        Code.Write(writer);
        writer.Write(Bytes);
        Comparison.Write(writer);
        writer.WriteList(Halts, halt =>
        {
            writer.Write(halt.Key);
            halt.Value.Fault.Write(writer);
            writer.Write(halt.Value.SinceBytes);
        });
        writer.WriteList(Skipped, writer.Write);
    }

    /// <param name="Fault">As the member has reported it.</param>
    /// <param name="SinceBytes"><see cref="Bytes"/> at its first report: it keeps all commands since.</param>
    internal sealed record Halt(MachineFault Fault, long SinceBytes);
}
