using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Named;

/// <summary>
/// Converts between the name of a state machine and the prefix of its commands and snapshot pieces, which is <c>[FF FF FF FF][u8 length][name]</c>. No command
/// or piece of the key-value store begins with such a prefix.
/// </summary>
internal static class MachineName
{
    /// <summary>Returns the prefix for a name, as a new array.</summary>
    /// <exception cref="ArgumentException">The name does not consist of 1 to 64 ASCII letters, digits, '_', '-' and '.'.</exception>
    public static byte[] ToPrefix(string name) => NamePrefix.Of(name);

    /// <summary>Returns the name that a command or piece begins with, or null if it belongs to the key-value store.</summary>
    public static string? Of(ReadOnlySpan<byte> bytes) => NamePrefix.IsIn(bytes) ? NamePrefix.NameIn(bytes) : null;
}
