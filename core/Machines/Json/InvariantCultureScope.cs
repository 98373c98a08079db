using System.Globalization;

namespace DEngine.Core.StateMachine.Json;

/// <summary>
/// Temporarily sets the thread's culture to the invariant culture, so that <c>$"{amount}"</c> and <c>ToUpper()</c> in <c>Apply</c> give the same result on
/// every node.
/// </summary>
internal readonly struct InvariantCultureScope : IDisposable
{
    private readonly CultureInfo? _outer;

    public InvariantCultureScope(bool isWanted)
    {
        if (!isWanted || ReferenceEquals(CultureInfo.CurrentCulture, CultureInfo.InvariantCulture)) return;
        _outer = CultureInfo.CurrentCulture;
        CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
    }

    public void Dispose()
    {
        if (_outer is not null) CultureInfo.CurrentCulture = _outer;
    }
}
