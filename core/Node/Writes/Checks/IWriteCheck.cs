using DEngine.Core.Nodes;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Writes;

/// <summary>One limit of what a leader lets into its log. The constructor of <see cref="Node"/> lists the checks in the order in which they are asked.</summary>
internal interface IWriteCheck
{
    /// <summary>A write that has to wait is judged again later, from the first check on.</summary>
    Verdict Judge(in Write write, TimeSpan now);
}

/// <summary>A check's answer: refuse, wait, or take the write at a cost. The default takes it at no cost.</summary>
internal readonly record struct Verdict(Refusal? Refusal = null, GateWait Wait = GateWait.None, WriteCost Cost = default)
{
    public bool Takes => Refusal is null && Wait == GateWait.None;

    /// <summary>Null takes the write at no cost.</summary>
    public static implicit operator Verdict(Refusal? refusal) => new(refusal);
}
