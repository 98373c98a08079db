using System.ComponentModel;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Wire;

/// <summary>A message that writes and reads itself. Fields are read in the order in which they are written; what is attached comes last.</summary>
/// <typeparam name="TSelf">The message.</typeparam>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IMessage<TSelf>
    where TSelf : struct, IMessage<TSelf>
{
    /// <summary>By which its frames are known.</summary>
    static abstract MessageKind Kind { get; }

    /// <summary>How many bytes its fields may take beyond those that every message may: for addresses and lists.</summary>
    static virtual int ExtraBytesMax => 0;

    /// <summary>Reads and checks it. What it returns counts only if the reader has not failed.</summary>
    static abstract TSelf Read(ref BodyReader body);

    /// <summary>Writes it, but for what is attached.</summary>
    void Write(ref BodyWriter body);
}

/// <summary>A message between nodes. Its file has all that is particular to it; how to add one is in docs/internals/contributing.md.</summary>
/// <typeparam name="TSelf">The message.</typeparam>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IPeerMessage<TSelf> : IMessage<TSelf>
    where TSelf : struct, IPeerMessage<TSelf>
{
    /// <summary>In which terms of its sender it may leave.</summary>
    TermRule SentIn { get; }

    /// <summary>What a person is shown of it, beside its kind and how much is attached.</summary>
    string Describe();

    /// <summary>What is left of two that wait for the disk, on their way to the same node: the later one, unless it says less.</summary>
    static virtual TSelf Renew(in TSelf earlier, in TSelf later) => later;
}
