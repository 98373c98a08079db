using System.Runtime.CompilerServices;

namespace DEngine.Runtime.Tests;

/// <summary><see cref="Waiting"/>, for the tests of runtime and network.</summary>
internal static class TestWait
{
    public static readonly TimeSpan Long = Waiting.Limit;

    public static Task UntilAsync(Func<bool> isSo, [CallerArgumentExpression(nameof(isSo))] string text = "") => Waiting.UntilAsync(isSo, text: text);
}
