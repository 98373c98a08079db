using DEngine.Protocol.Messages;

namespace DEngine;

/// <summary>The values of <see cref="ReadConsistency"/>, for code that uses only the namespace <c>DEngine</c>: <c>GetAsync(key, Consistency.Lease)</c>.</summary>
public static class Consistency
{
    /// <inheritdoc cref="ReadConsistency.Linearizable"/>
    public const ReadConsistency Linearizable = ReadConsistency.Linearizable;

    /// <inheritdoc cref="ReadConsistency.Lease"/>
    public const ReadConsistency Lease = ReadConsistency.Lease;

    /// <inheritdoc cref="ReadConsistency.Eventual"/>
    public const ReadConsistency Eventual = ReadConsistency.Eventual;
}
