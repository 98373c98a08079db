using System.Collections.ObjectModel;

namespace DEngine.Engine.Texts;

/// <summary>A list that shows its items in the text of a record, where other lists show the name of their type.</summary>
internal sealed class PrintableList<T>(IEnumerable<T> items) : ReadOnlyCollection<T>([.. items])
{
    public override string ToString() => $"[{string.Join(", ", this)}]";
}
