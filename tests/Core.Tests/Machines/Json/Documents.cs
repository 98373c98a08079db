using System.Text;
using System.Text.Json;
using DEngine.Core.StateMachine.Json;
using DEngine.Core.Tests.StateMachine.Applying;
using DEngine.Protocol.Identity;

namespace DEngine.Core.Tests.StateMachine.Json;

/// <summary>
/// Helpers that write a single value as a JSON snapshot and read it back. The test process runs with invariant globalization, but by default
/// these helpers apply the rules for a process that does not.
/// </summary>
internal static class Documents
{
    public static JsonFormat<T> Format<T>(T initial, int version = 0, JsonSerializerOptions? options = null, bool isInvariant = false) =>
        JsonFormat.OfState(initial, options, new JsonRules(new JsonWarnings(), IsStrict: version > 0) { IsInvariant = isInvariant });

    public static List<byte[]> Pieces<T>(this JsonFormat<T> format, T state, int pieceBytes = 64 << 10)
    {
        using JsonCapture capture = format.Capture(state, pieceBytes, FeatureLevel.Second);
        return CopyingWriter.Pieces(capture.WriteNext);
    }

    public static string Text<T>(this JsonFormat<T> format, T state) => Encoding.UTF8.GetString([.. format.Pieces(state).SelectMany(piece => piece.Skip(1))]);

    public static T Restore<T>(this JsonFormat<T> format, IEnumerable<byte[]> pieces)
    {
        using var restore = new JsonRestore<T>(default!, format);
        foreach (byte[] piece in pieces) restore.Read(piece);
        return restore.State;
    }

    public static T Restore<T>(this JsonFormat<T> format, string text) => format.Restore([[1, .. Encoding.UTF8.GetBytes(text)]]);

    /// <summary>Copies a state through a snapshot whose pieces split every value.</summary>
    public static T Copy<T>(this JsonFormat<T> format, T state) => format.Restore(format.Pieces(state, pieceBytes: 3));

    public static List<string> Warnings<T>(this JsonFormat<T> format)
    {
        List<string> warnings = [];
        format.Rules.Warnings.Listen(warnings.Add);
        return warnings;
    }
}
