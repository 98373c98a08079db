namespace DEngine.Core.StateMachine.Durable;

/// <summary>What a checkpoint stores in place of the state of a durable state machine.</summary>
/// <param name="Directory">The <see cref="StateDirectory.Id"/> of the directory that holds this state, or a newer state by now.</param>
/// <param name="Receipt">The number of the newest receipt (the record of a group of applied changes in that directory) at the checkpoint.</param>
/// <param name="Checksum">The checksum of that receipt.</param>
/// <param name="Bytes">The size of the state.</param>
internal readonly record struct StateReference(ulong Directory, long Receipt, ulong Checksum, long Bytes)
{
    public static StateReference Read(BinaryReader reader) => new(reader.ReadUInt64(), reader.ReadInt64(), reader.ReadUInt64(), reader.ReadInt64());

    public void Write(BinaryWriter writer)
    {
        writer.Write(Directory);
        writer.Write(Receipt);
        writer.Write(Checksum);
        writer.Write(Bytes);
    }
}
