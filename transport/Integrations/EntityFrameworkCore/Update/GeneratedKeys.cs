using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Update;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// The keys that the earlier steps of a save will generate, indexed by their temporary values. EF Core would wait for such a key before it sends the
/// rows that use it. Here, all rows are sent in one command, so each use becomes a <see cref="ReturnedValue"/>.
/// </summary>
internal sealed class GeneratedKeys
{
    private readonly Dictionary<IProperty, Dictionary<object, ReturnedValue>> _keys = [];

    public void AddKeysOf(RowChange change, int step)
    {
        foreach ((int position, IColumnModification column) in change.ReturnedColumns.Index())
        {
            if (column is not { Property: { } property, Value: { } temporary, Entry.EntityState: EntityState.Added } || !property.IsKey()) continue;
            if (!_keys.TryGetValue(property, out Dictionary<object, ReturnedValue>? sources)) _keys[property] = sources = new(property.GetKeyValueComparer());
            sources[temporary] = new ReturnedValue(step, position);
        }
    }

    /// <summary>A foreign key is matched by its value, because EF Core does not mark it as temporary if the application has assigned it.</summary>
    public ReturnedValue? Find(IColumnModification column) => _keys.Count > 0 && column is { Property: { } property, Value: { } value }
        ? property.GetPrincipals().Select(principal => _keys.GetValueOrDefault(principal)?.GetValueOrDefault(value)).FirstOrDefault(key => key is not null)
        : null;
}
