namespace DEngine;

/// <summary>What a revert does with a key.</summary>
public enum RevertAction
{
    /// <summary>The key has been deleted since, and is put back.</summary>
    Restore,

    /// <summary>The key has another value now, and gets its old one.</summary>
    Replace,

    /// <summary>The key has been created since, and is deleted.</summary>
    Delete,

    /// <summary>The key has a lease, or had one then, so it is left alone: it is a lock or a registration, and belongs to a running process.</summary>
    Leased,
}

/// <summary>One key of a <see cref="RevertPlan"/>.</summary>
/// <param name="Action">What the revert does with it.</param>
/// <param name="Key">The key's bytes.</param>
/// <param name="Value">The value that it gets; empty if it is deleted or left alone.</param>
/// <param name="Revision">The revision that the key had when the plan was made; 0: it did not exist. With any other, the key is left alone.</param>
public readonly record struct RevertChange(RevertAction Action, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long Revision)
{
    /// <inheritdoc cref="KeyValueEntry.KeyText"/>
    public string KeyText => System.Text.Encoding.UTF8.GetString(Key.Span);
}

/// <summary>What a revert has done.</summary>
/// <param name="Reverted">Keys that are as they were.</param>
/// <param name="Conflicts">Keys that have changed since the plan was made, and were left alone.</param>
/// <param name="Revision">The revision of its last transaction, for which a view can wait; 0: there was none.</param>
public readonly record struct RevertResult(long Reverted, long Conflicts, long Revision);
