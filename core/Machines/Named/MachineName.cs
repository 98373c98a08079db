using System.ComponentModel;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Named;

/// <summary>
/// What precedes the commands and the snapshot pieces of a named state machine: <c>[FF FF FF FF][u8 length][name]</c>. No command and no piece of the key-value
/// store begins so.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class MachineName
{
    /// <summary>The bytes that stand for a name; a new array.</summary>
    /// <exception cref="ArgumentException">It is not 1 to 64 ASCII letters, digits, '_', '-' and '.'.</exception>
    public static byte[] ToPrefix(string name) => NamePrefix.Of(name);

    /// <summary>The name that a command or piece begins with; null: it is the key-value store's.</summary>
    public static string? Of(ReadOnlySpan<byte> bytes) => NamePrefix.IsIn(bytes) ? NamePrefix.NameIn(bytes) : null;
}
