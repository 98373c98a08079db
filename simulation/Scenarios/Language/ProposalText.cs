using System.Buffers.Binary;
using System.Text;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines;

namespace DEngine.Simulation.Scenarios.Language;

/// <summary>
/// Reads and writes the words after <c>proposing</c>. A JSON state machine's command ends in a checksum. The form <c>json {...}</c> omits the checksum, so that
/// people can read and edit the command.
/// </summary>
internal static class ProposalText
{
    private const string Json = "json", Skipping = "skipping", Aiming = "aiming";

    /// <summary>The keywords, indexed by <see cref="DeadlineAim"/>.</summary>
    private static readonly string[] Aims = ["", "before", "at", "after"];

    /// <summary>Formats a command's bytes for display.</summary>
    public static string Show(ReadOnlySpan<byte> command) => MachineDefinition.Escape([.. HasChecksum(command) ? command[..^sizeof(uint)] : command]);

    /// <param name="escaped">The complete command, escaped with <see cref="MachineDefinition.Escape"/>.</param>
    public static string WriteCommand(string escaped) =>
        MachineDefinition.Unescape(escaped) is var command && HasChecksum(command) ? $"{Json} {Show(command)}" : escaped;

    /// <param name="timeSkip">How far the state machine's clock skips ahead before the <c>add</c> operation.</param>
    public static string WriteSkip(TimeSpan timeSkip) => timeSkip > TimeSpan.Zero ? $" {Skipping} {Times.Write(timeSkip)}" : "";

    public static TimeSpan ReadSkip(Words words) => words.Skip(Skipping) ? words.Time($"the time after '{Skipping}'") : TimeSpan.Zero;

    public static string WriteAim(DeadlineAim aim) => aim == DeadlineAim.None ? "" : $" {Aiming} {Aims[(int)aim]}";

    public static DeadlineAim ReadAim(Words words)
    {
        if (!words.Skip(Aiming)) return DeadlineAim.None;
        string word = words.Next($"'before', 'at' or 'after' following '{Aiming}'");
        return Array.IndexOf(Aims, word) is > 0 and var aim
            ? (DeadlineAim)aim
            : throw words.SyntaxError($"'{word}' is not an aim; use 'before', 'at' or 'after'");
    }

    /// <returns>The complete command, escaped with <see cref="MachineDefinition.Escape"/>.</returns>
    public static string ReadCommand(Words words)
    {
        string word = words.Next("a command");
        bool isJson = word == Json && words.Peek is not ("" or Skipping or Aiming or "length" or "from" or "through" or "via" or "for");
        if (isJson) word = words.Next("a command");
        word = string.Concat(Encoding.UTF8.GetBytes(word).Select(part => part < 0x80 ? $"{(char)part}" : $"%{part:X2}"));
        byte[] command;
        try
        {
            command = MachineDefinition.Unescape(word);
        }
        catch (FormatException)
        {
            throw words.SyntaxError($"'{word}' is not a valid command: two hexadecimal digits must follow each %, such as %20 for a space and %25 for %");
        }

        if (!isJson) return word;
        byte[] whole = [.. command, 0, 0, 0, 0];
        BinaryPrimitives.WriteUInt32LittleEndian(whole.AsSpan(command.Length), Crc32C.Compute(command));
        return MachineDefinition.Escape(whole);
    }

    private static bool HasChecksum(ReadOnlySpan<byte> command) =>
        command.Length > sizeof(uint) && BinaryPrimitives.ReadUInt32LittleEndian(command[^sizeof(uint)..]) == Crc32C.Compute(command[..^sizeof(uint)]);
}
