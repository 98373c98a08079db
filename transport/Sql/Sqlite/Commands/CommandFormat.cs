using System.Text;
using DEngine.Core.StateMachine.Durable;

namespace DEngine.Sqlite;

/// <summary>Reads and writes commands in the format of <see cref="DatabaseCommand"/>, with their names as strings.</summary>
internal static class CommandFormat
{
    /// <inheritdoc cref="DatabaseCommand.MigrateName"/>
    public const string MigrateName = DatabaseCommand.MigrateName;

    /// <inheritdoc cref="DatabaseCommand.SenderMark"/>
    public const string SenderMark = DatabaseCommand.SenderMark;

    public static byte[] Migrate => DatabaseCommand.Migrate;

    public static byte[] Write(string name, ReadOnlySpan<byte> json) => DatabaseCommand.Write(name, json);

    public static bool TryRead(ReadOnlySpan<byte> command, out string name, out ReadOnlySpan<byte> json)
    {
        bool isCommand = DatabaseCommand.TryRead(command, out ReadOnlySpan<byte> ascii, out json);
        name = Encoding.ASCII.GetString(ascii);
        return isCommand;
    }
}
