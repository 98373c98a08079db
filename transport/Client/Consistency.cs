using DEngine.Protocol.Messages;

namespace DEngine;

/// <summary>
/// Provides the values of <see cref="ReadConsistency"/> to code that imports only the <c>DEngine</c> namespace, as in <c>GetAsync(key, Consistency.Lease)</c>.
/// </summary>
public static class Consistency
{
    /// <inheritdoc cref="ReadConsistency.Linearizable"/>
    public const ReadConsistency Linearizable = ReadConsistency.Linearizable;

    /// <inheritdoc cref="ReadConsistency.Lease"/>
    public const ReadConsistency Lease = ReadConsistency.Lease;

    /// <inheritdoc cref="ReadConsistency.Eventual"/>
    public const ReadConsistency Eventual = ReadConsistency.Eventual;
}
