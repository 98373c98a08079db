using DEngine.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Update;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// The key values that the earlier steps of a save will generate. EF Core would wait for such a value before it sends the rows that use it. Here, all rows
/// are sent in one command, so each use becomes a <see cref="ReturnedValue"/>.
/// </summary>
/// <remarks>
/// A value belongs to an entity, and reaches only the entities whose whole foreign key references that one, as in EF Core's own fixup. A temporary value alone
/// identifies nothing: it can equal a stored key, or a part of another composite key.
/// </remarks>
internal sealed class GeneratedKeys(IUpdateAdapter tracker)
{
    private readonly Dictionary<(IUpdateEntry Entity, IPropertyBase Property), ReturnedValue> _keys = [];

    /// <summary>Records the key columns that a row generates, and those that it receives from its principals and passes on to its own dependents.</summary>
    public void AddKeysOf(RowChange change, int step)
    {
        foreach ((int position, IColumnModification column) in change.ReturnedColumns.Index())
        {
            if (column.Entry?.EntityState == EntityState.Added) Add(change, column, new ReturnedValue(step, position));
        }

        foreach ((IColumnModification column, ReturnedValue value) in change.References) Add(change, column, value);
    }

    /// <summary>Returns the generated value that a column must receive, or null if its current value is final.</summary>
    public ReturnedValue? Find(IColumnModification column)
    {
        if (_keys.Count == 0 || column is not { Entry: { } entity, Property: { } property }) return null;

        // An entity that is mapped to several tables has received its key with its first row.
        if (_keys.TryGetValue((entity, property), out ReturnedValue? first)) return first;
        foreach (IForeignKey foreignKey in property.GetContainingForeignKeys())
        {
            if (!foreignKey.DeclaringEntityType.IsAssignableFrom(entity.EntityType) || tracker.FindPrincipal(entity, foreignKey) is not { } principal) continue;
            IProperty referenced = foreignKey.Properties.Zip(foreignKey.PrincipalKey.Properties).First(pair => pair.First == property).Second;
            if (_keys.TryGetValue((principal, referenced), out ReturnedValue? value) && (first is null || value.Step < first.Step)) first = value;
        }

        return first;
    }

    /// <summary>Records a value for each entity that has the column in a key. An owner and its owned entities share the columns of one row.</summary>
    private void Add(RowChange change, IColumnModification column, ReturnedValue value)
    {
        foreach (IUpdateEntry entity in change.Source.Entries)
        {
            IProperty? property = entity == column.Entry ? column.Property : column.Column?.FindColumnMapping(entity.EntityType)?.Property;
            if (property?.IsKey() == true) _keys[(entity, property)] = value;
        }
    }
}
