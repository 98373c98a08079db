using System.Text;
using System.Text.Unicode;
using DEngine.Server.CommandLine.Access;
using DEngine.Server.CommandLine.Shared;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Server.CommandLine;

/// <summary>Where a command writes: results to one, everything said about them to the other. Tests read both.</summary>
internal sealed record Terminal(TextWriter Out, TextWriter Error)
{
    public static Terminal Standard { get; } = Make();

    /// <summary>Standard input.</summary>
    public Stream In { get; init; } = Stream.Null;

    /// <summary>What lies under <see cref="Out"/>, for values that are no text.</summary>
    public Stream RawOut { get; init; } = Stream.Null;

    /// <summary>The value of a variable of the environment; null: it is not set.</summary>
    public Func<string, string?> Variable { get; init; } = _ => null;

    /// <summary>Asks a person for a password, and gives null if none comes. Null: no person types.</summary>
    public Func<string, string?>? AskSecret { get; init; }

    /// <summary>Whether a person reads <see cref="Out"/>. A pipe or a file gets every byte as it is.</summary>
    public bool IsOutScreen { get; private init; }

    /// <summary>The same for <see cref="Error"/>.</summary>
    public bool IsErrorScreen { get; private init; }

    /// <summary>Clears the screen, for a command that draws it again and again. <see cref="Out"/> would print such controls as text.</summary>
    public void ClearScreen()
    {
        if (IsOutScreen && Variable("TERM") != "dumb") RawOut.Write("\e[H\e[2J"u8);
    }

    /// <summary>Null: there is no screen, or it does not tell its size.</summary>
    public (int Columns, int Lines)? ReadScreenSize()
    {
        if (!IsOutScreen || Variable("TERM") == "dumb") return null;
        (int columns, int lines) = (Console.WindowWidth, Console.WindowHeight);

        // For that question .NET puts the keys into application mode, and would leave them so.
        if (!OperatingSystem.IsWindows()) RawOut.Write("\e[?1l\e>"u8);
        return columns > 1 && lines > 1 ? (columns, lines) : null;
    }

    /// <summary>Puts a <see cref="ScreenWriter"/> in front of each writer that goes to a screen.</summary>
    public static Terminal Of(TextWriter output, bool isOutScreen, TextWriter error, bool isErrorScreen) => new(
        TextWriter.Synchronized(isOutScreen ? new ScreenWriter(output) : output), TextWriter.Synchronized(isErrorScreen ? new ScreenWriter(error) : error))
    {
        IsOutScreen = isOutScreen,
        IsErrorScreen = isErrorScreen,
    };

    /// <summary>For a command that prints without end. The console's stream hides that a pipe's reader has gone, so <c>watch | head</c> would never end.</summary>
    public Terminal NoticingClosedPipe()
    {
        if (!ReferenceEquals(this, Standard) || IsOutScreen || OperatingSystem.IsWindows() || RawOut == Stream.Null)
            return this;
        FileStream pipe = new(new SafeFileHandle(1, ownsHandle: false), FileAccess.Write, bufferSize: 0);
        return pipe.CanSeek ? this : this with { Out = new StreamWriter(pipe) { AutoFlush = true }, RawOut = pipe };
    }

    /// <summary>Writes a key or a value: as it is, or for a screen by <see cref="ScreenText.Show"/>.</summary>
    public void Write(byte[] bytes, string end, bool keepsLines = false)
    {
        if (IsOutScreen)
            Out.Write(ScreenText.Show(bytes, keepsLines));
        else if (Utf8.IsValid(bytes))
            Out.Write(Encoding.UTF8.GetString(bytes));
        else
            RawOut.Write(bytes);
        Out.Write(end);
    }

    /// <summary>On a screen every further line is indented, so that quoted text cannot pass for a message of its own.</summary>
    public void Warn(string message) => Error.WriteLine(
        $"dengine: {(IsErrorScreen ? message.Replace("\n  ", "\n", StringComparison.Ordinal).Replace("\n", "\n  ", StringComparison.Ordinal) : message)}");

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
        Terminal terminal = Of(
            new StreamWriter(StandardStreams.Open(1), utf8) { AutoFlush = true }, !Console.IsOutputRedirected,
            new StreamWriter(StandardStreams.Open(2), utf8) { AutoFlush = true }, !Console.IsErrorRedirected);
        return terminal with
        {
            Variable = Environment.GetEnvironmentVariable,
            AskSecret = Console.IsInputRedirected ? null : question => SecretPrompt.Ask(terminal.Error, question),
            In = StandardStreams.Open(0),
            RawOut = StandardStreams.Open(1),
        };
    }
}
