using DEngine.Core.Nodes;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Writes;

/// <summary>
/// Enforces one limit on what a leader accepts into its log. The constructor of <see cref="Node"/> lists the checks in the order in which they run.
/// </summary>
internal interface IWriteCheck
{
    /// <summary>Checks a write. A write that has to wait is checked again later, starting with the first check.</summary>
    WriteCheckResult Check(in Write write, TimeSpan now);
}

/// <summary>The result of a check: reject, wait, or accept the write at a cost. The default value accepts it at no cost.</summary>
internal readonly record struct WriteCheckResult(Rejection? Rejection = null, GateWait Wait = GateWait.None, WriteCost Cost = default)
{
    public bool IsAccepted => Rejection is null && Wait == GateWait.None;

    /// <summary>Converts a rejection to a result. Null accepts the write at no cost.</summary>
    public static implicit operator WriteCheckResult(Rejection? rejection) => new(rejection);
}
