using System.Globalization;
using System.IO.Hashing;
using System.Text;

namespace DEngine.Core.StateMachine.Durable;

/// <summary>
/// The format of a database's command in the log: its name, its JSON and a checksum, separated by spaces. The checksum tells bytes that are not a command,
/// which every node rejects, from a command of newer code, which only some nodes could read. Tools read it without the application's code.
/// </summary>
internal static class DatabaseCommand
{
    /// <summary>The name of the built-in command that runs the pending migrations. No message name can contain its first character.</summary>
    public const string MigrateName = "$migrate";

    /// <summary>Starts a comment in a migration's SQL that identifies the sender. A GUID of 32 digits follows.</summary>
    public const string SenderMark = "/* sender ";

    private const int ChecksumLength = 8, NameLengthMax = 64, SenderLength = 32;

    public static byte[] Migrate { get; } = Write(MigrateName, "{}"u8);

    /// <summary>
    /// Returns whether a command changes the schema, and can therefore take long. The name of such a command starts with <see cref="MigrateName"/>.
    /// </summary>
    public static bool IsMigration(ReadOnlySpan<byte> command) => command.StartsWith(Migrate.AsSpan(0, MigrateName.Length));

    /// <summary>Returns a hash that is the same whichever process has sent a migration, or null if the command is not a migration.</summary>
    /// <param name="command">Any bytes.</param>
    /// <param name="version">The cluster's version of the database, which determines what <see cref="Migrate"/> runs.</param>
    public static ulong? HashOfMigration(ReadOnlySpan<byte> command, int version)
    {
        if (!IsMigration(command) || !TryRead(command, out _, out ReadOnlySpan<byte> json)) return null;
        int sender = json.IndexOf(Encoding.ASCII.GetBytes(SenderMark));
        if (sender < 0) return XxHash3.HashToUInt64(json, version);
        ReadOnlySpan<byte> rest = json[Math.Min(json.Length, sender + SenderMark.Length + SenderLength)..];
        return XxHash3.HashToUInt64(rest, (long)XxHash3.HashToUInt64(json[..sender], version));
    }

    /// <summary>Returns whether a command is built in and contains its SQL, so that its effect does not depend on the application's code.</summary>
    public static bool ContainsSql(ReadOnlySpan<byte> command) => command is [(byte)'$', ..] && !command.SequenceEqual(Migrate);

    public static byte[] Write(string name, ReadOnlySpan<byte> json)
    {
        byte[] command = [.. Encoding.ASCII.GetBytes(name), (byte)' ', .. json, (byte)' ', .. new byte[ChecksumLength]];
        WriteChecksum(command.AsSpan(..^ChecksumLength), command.AsSpan(^ChecksumLength..));
        return command;
    }

    public static bool TryRead(ReadOnlySpan<byte> command, out ReadOnlySpan<byte> name, out ReadOnlySpan<byte> json)
    {
        name = json = default;
        int space = command.IndexOf((byte)' ');
        if (space < 1 || command.Length < space + 2 + ChecksumLength) return false;
        Span<byte> checksum = stackalloc byte[ChecksumLength];
        WriteChecksum(command[..^ChecksumLength], checksum);
        if (!command.EndsWith(checksum)) return false;
        name = command[..space];
        json = command[(space + 1)..^(ChecksumLength + 1)];
        return true;
    }

    /// <summary>Returns the name of a command for use in a message, or null if the bytes are not a command with a short, printable name.</summary>
    public static string? NameOf(ReadOnlySpan<byte> command, out ReadOnlySpan<byte> json) =>
        TryRead(command, out ReadOnlySpan<byte> name, out json) && name.Length <= NameLengthMax && !name.ContainsAnyExceptInRange((byte)'!', (byte)'~')
            ? Encoding.ASCII.GetString(name)
            : null;

    private static void WriteChecksum(ReadOnlySpan<byte> bytes, Span<byte> checksum) =>
        ((uint)XxHash3.HashToUInt64(bytes)).TryFormat(checksum, out _, "x8", CultureInfo.InvariantCulture);
}
