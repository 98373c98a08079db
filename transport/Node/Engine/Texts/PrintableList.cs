using System.Collections.ObjectModel;

namespace DEngine.Engine.Texts;

/// <summary>A list that shows its items when a record is converted to a string, where other lists show only their type name.</summary>
internal sealed class PrintableList<T>(IEnumerable<T> items) : ReadOnlyCollection<T>([.. items])
{
    public override string ToString() => $"[{string.Join(", ", this)}]";
}
