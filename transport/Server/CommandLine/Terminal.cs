using System.Text;
using System.Text.Unicode;

namespace DEngine.Server.CommandLine;

/// <summary>Where a command writes: results to one, everything said about them to the other. Tests read both.</summary>
internal sealed record Terminal(TextWriter Out, TextWriter Error)
{
    public static Terminal Standard { get; } = Make();

    /// <summary>Standard input.</summary>
    public Stream In { get; init; } = Stream.Null;

    /// <summary>What lies under <see cref="Out"/>, for values that are no text.</summary>
    public Stream RawOut { get; init; } = Stream.Null;

    /// <summary>Writes a key or a value as it is.</summary>
    public void Write(byte[] bytes, string end)
    {
        if (Utf8.IsValid(bytes))
            Out.Write(Encoding.UTF8.GetString(bytes));
        else
            RawOut.Write(bytes);
        Out.Write(end);
    }

    public void Warn(string message) => Error.WriteLine($"dengine: {message}");

    /// <summary>One mistake or refusal: one line, and what to do about it.</summary>
    public int Fail(int exitCode, string message)
    {
        Warn(message);
        return exitCode;
    }

    /// <summary>UTF-8 whatever the locale says: role lines have arrows in them.</summary>
    private static Terminal Make()
    {
        UTF8Encoding utf8 = new(encoderShouldEmitUTF8Identifier: false);
        return new Terminal(
            TextWriter.Synchronized(new StreamWriter(Console.OpenStandardOutput(), utf8) { AutoFlush = true }),
            TextWriter.Synchronized(new StreamWriter(Console.OpenStandardError(), utf8) { AutoFlush = true }))
        {
            In = Console.OpenStandardInput(),
            RawOut = Console.OpenStandardOutput(),
        };
    }
}
