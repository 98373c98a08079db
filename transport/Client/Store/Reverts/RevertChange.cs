namespace DEngine;

/// <summary>Specifies what a revert does to a key.</summary>
public enum RevertAction
{
    /// <summary>The key has been deleted since the target revision, and is restored.</summary>
    Restore,

    /// <summary>The key has a different value now, and its old value is restored.</summary>
    Replace,

    /// <summary>The key has been created since the target revision, and is deleted.</summary>
    Delete,

    /// <summary>
    /// The key is skipped because it has a lease, or had one at the target revision. Such a key is typically a lock, or announces a running process for service
    /// discovery.
    /// </summary>
    Leased,
}

/// <summary>The change to one key in a <see cref="RevertPlan"/>.</summary>
/// <param name="Action">What the revert does to the key.</param>
/// <param name="Key">The key's bytes.</param>
/// <param name="Value">The value to restore. It is empty if the key is deleted or skipped.</param>
/// <param name="Revision">
/// The key's revision when the revert plan was created, or 0 if the key did not exist. Applying the plan skips the key if its revision has changed.
/// </param>
public readonly record struct RevertChange(RevertAction Action, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, long Revision)
{
    /// <inheritdoc cref="KeyValueEntry.KeyText"/>
    public string KeyText => System.Text.Encoding.UTF8.GetString(Key.Span);
}

/// <summary>The result of applying a <see cref="RevertPlan"/>.</summary>
/// <param name="Reverted">The number of keys that were reverted.</param>
/// <param name="Conflicts">The number of keys that were skipped because they changed after the plan was created.</param>
/// <param name="Revision">
/// The revision of the revert's last transaction, or 0 if there was none. Pass it to <c>KeyView.WaitForAsync</c> to wait until a view shows the revert.
/// </param>
public readonly record struct RevertResult(long Reverted, long Conflicts, long Revision);
