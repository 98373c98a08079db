using System.Globalization;

namespace DEngine.Core.StateMachine.Json;

/// <summary>Gives the thread the invariant culture for a while, so that <c>$"{amount}"</c> and <c>ToUpper()</c> in <c>Apply</c> are the same on every node.</summary>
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
